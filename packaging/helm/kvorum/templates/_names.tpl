{{/* Kubernetes adds up to 11 characters to the name of a StatefulSet. */}}
{{- define "kvorum.name" -}}
{{- ternary .Release.Name (printf "%s-kvorum" .Release.Name) (contains "kvorum" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{/* The domain of the members' names. */}}
{{- define "kvorum.members" -}}
{{ include "kvorum.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "kvorum.scheme" }}{{ ternary "https" "http" .Values.tls.clients }}{{ end }}
{{- define "kvorum.tlsSecret" }}{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "kvorum.name" .)) }}{{ end }}
{{- define "kvorum.rootSecret" }}{{ .Values.auth.existingSecret | default (printf "%s-root" (include "kvorum.name" .)) }}{{ end }}

{{- define "kvorum.selector" -}}
{app.kubernetes.io/name: kvorum, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}
