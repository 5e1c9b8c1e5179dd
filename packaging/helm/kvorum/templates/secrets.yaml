{{- /* What was made once is kept, like the volumes: clients go on using it after an upgrade or a restore. */}}
{{- $name := include "kvorum.name" . }}
{{- if not .Values.tls.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "kvorum.tlsSecret" . }}
  annotations: {helm.sh/resource-policy: keep}
  labels: {{ include "kvorum.selector" . }}
type: kubernetes.io/tls
data:
  {{- with lookup "v1" "Secret" .Release.Namespace (include "kvorum.tlsSecret" .) }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  {{- /* The key of the authority is not kept, so it vouches for nobody else. */}}
  {{- $authority := genCA $name 3650 }}
  {{- $members := include "kvorum.members" . }}
  {{- $service := printf "%s.%s" $name .Release.Namespace }}
  {{- $names := list "localhost" $members (print "*." $members) $name $service (print $service ".svc") (print $service ".svc." .Values.clusterDomain) }}
  {{- $certificate := genSignedCert $name (list "127.0.0.1") $names 3650 $authority }}
  ca.crt: {{ $authority.Cert | b64enc }}
  tls.crt: {{ $certificate.Cert | b64enc }}
  tls.key: {{ $certificate.Key | b64enc }}
  {{- end }}
{{- end }}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "kvorum.rootSecret" . }}
  annotations: {helm.sh/resource-policy: keep}
  labels: {{ include "kvorum.selector" . }}
data:
  {{- $old := lookup "v1" "Secret" .Release.Namespace (include "kvorum.rootSecret" .) }}
  password: {{ dig "data" "password" (randAlphaNum 32 | b64enc) $old }}
{{- end }}
