{{- include "kvorum.defaults" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kvorum.name" . }}
  {{ include "kvorum.metadata" (list . .Values.serviceAccount.annotations) }}
automountServiceAccountToken: false
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "kvorum.name" . }}
  {{ include "kvorum.metadata" (list . dict) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "kvorum.selector" . }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kvorum.name" . }}
  {{ include "kvorum.metadata" (list . dict) }}
spec:
  podSelector:
    matchLabels: {{ include "kvorum.selector" . }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2379, protocol: TCP}, {port: 2380, protocol: TCP}, {port: 2381, protocol: TCP}]
      from:
        - podSelector:
            matchLabels: {{ include "kvorum.selector" . }}
    - ports: [{port: 2379, protocol: TCP}]
      from: {{ toJson .Values.networkPolicy.clients }}
    - ports: [{port: 2381, protocol: TCP}]
      from: {{ toJson .Values.networkPolicy.monitoring }}
    - ports: [{port: 2379, protocol: TCP}, {port: 2380, protocol: TCP}]  # before each step of a CA rotation, a job checks the members
      from:
        - podSelector:
            matchLabels: {{ include "kvorum.jobSelector" . }}
{{- end }}
