{{- include "kvorum.defaults" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kvorum.name" . }}
  {{ include "kvorum.metadata" (list . .Values.service.annotations) }}
spec:
  type: {{ .Values.service.type }}
  selector: {{ include "kvorum.selector" . }}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
# Members have to find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kvorum.name" . }}-members
  {{ include "kvorum.metadata" (list . dict) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "kvorum.selector" . }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
