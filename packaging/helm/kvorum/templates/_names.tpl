{{/* Kubernetes adds up to 11 characters to the name of a StatefulSet. */}}
{{- define "kvorum.name" -}}
{{- ternary .Release.Name (printf "%s-kvorum" .Release.Name) (contains "kvorum" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{/* The domain of the members' names. */}}
{{- define "kvorum.members" -}}
{{ include "kvorum.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "kvorum.scheme" }}{{ ternary "https" "http" .Values.tls.clients }}{{ end }}
{{- define "kvorum.clientSecret" }}{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "kvorum.name" .)) }}{{ end }}
{{- define "kvorum.serverSecret" }}{{ .Values.tls.existingSecret | default (printf "%s-server" (include "kvorum.name" .)) }}{{ end }}
{{- define "kvorum.peerSecret" }}{{ coalesce .Values.tls.existingPeerSecret .Values.tls.existingSecret (printf "%s-peer" (include "kvorum.name" .)) }}{{ end }}
{{- define "kvorum.rootSecret" }}{{ .Values.auth.existingSecret | default (printf "%s-root" (include "kvorum.name" .)) }}{{ end }}
{{- define "kvorum.image" }}{{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}{{ end }}

{{- define "kvorum.selector" -}}
{app.kubernetes.io/name: kvorum, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

{{/* Services and the disruption budget must not take a job's pod for a member. */}}
{{- define "kvorum.jobSelector" -}}
{app.kubernetes.io/name: kvorum-job, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

{{- define "kvorum.labels" -}}
{{ merge (include "kvorum.selector" . | fromYaml) .Values.commonLabels | toJson }}
{{- end }}

{{/* The labels and annotations of an object. Takes the root, and annotations of its own. */}}
{{- define "kvorum.metadata" -}}
{{- $root := first . -}}
labels: {{ include "kvorum.labels" $root }}
  annotations: {{ merge (last . | default dict | deepCopy) $root.Values.commonAnnotations | toJson }}
{{- end }}

{{/* How many bytes a size such as 10Gi or 2GB has. */}}
{{- define "kvorum.bytes" -}}
{{- $bytes := regexFind "[0-9.]+" . | float64 }}
{{- range until (dig (regexFind "[kKMGT]" . | upper) 0 (dict "K" 1 "M" 2 "G" 3 "T" 4)) }}
  {{- $bytes = mulf $bytes (contains "i" $ | ternary 1024 1000) }}
{{- end }}
{{- $bytes }}
{{- end }}
