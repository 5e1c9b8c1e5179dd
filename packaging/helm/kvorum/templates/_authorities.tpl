{{/* The numbers of the authorities that the secrets have now, with commas. 0 is that of a release of version 0.2.0. */}}
{{- define "kvorum.presentAuthorities" -}}
{{- $secret := lookup "v1" "Secret" .Release.Namespace (include "kvorum.clientSecret" .) }}
{{- if not .Values.tls.existingSecret }}
{{- dig "metadata" "annotations" "kvorum/authorities" (empty $secret | ternary "" "0") $secret }}
{{- end }}
{{- end }}

{{/* Those that they shall have. */}}
{{- define "kvorum.authorities" -}}
{{- if not .Values.tls.existingSecret }}
{{- coalesce (join "," .Values.tls.authorities) (include "kvorum.presentAuthorities" .) "1" }}
{{- end }}
{{- end }}
