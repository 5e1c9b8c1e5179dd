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

{{/* About how many bytes a size such as 10Gi or 2GB has. */}}
{{- define "kvorum.bytes" -}}
{{ mulf (regexFind "[0-9.]+" .) (dig (regexFind "[kKMGT]" . | upper) 1 (dict "K" 1e3 "M" 1e6 "G" 1e9 "T" 1e12)) }}
{{- end }}
