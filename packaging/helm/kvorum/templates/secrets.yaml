{{- include "kvorum.defaults" . }}
{{- /* These are hooks, and only rendered where something has to change. So they are no part of a revision: a rollback
       brings no old key or password back, and they outlast the release, like the volumes. */}}
{{- define "kvorum.secret" }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ .name }}
  {{ include "kvorum.metadata" (list .root (merge (dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-weight" .order) (default dict .notes))) }}
data: {{ toJson .data }}
{{- end }}

{{- $name := include "kvorum.name" . }}
{{- $namespace := .Release.Namespace }}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) (not (lookup "v1" "Secret" $namespace (include "kvorum.rootSecret" .))) }}
  {{- include "kvorum.secret" (dict "root" . "order" "0" "name" (include "kvorum.rootSecret" .) "data" (dict "password" (randAlphaNum 32 | b64enc))) }}
{{- end }}

{{- with $numbers := include "kvorum.authorities" . }}
  {{- $shared := dig "data" dict (lookup "v1" "Secret" $namespace (include "kvorum.clientSecret" $)) }}

  {{- /* A number stands for two authorities: whom the peers' one vouches for is a member. */}}
  {{- $trusted := dict "server" "" "peer" "" }}
  {{- $issuer := dict }}
  {{- range $number := splitList "," $numbers }}
    {{- $secret := printf "%s-authority-%s" $name $number }}
    {{- $data := dig "data" dict (lookup "v1" "Secret" $namespace $secret) }}
    {{- if not $data }}
      {{- if and (eq $number "0") (not (get $shared "tls.key")) }}
        {{- fail "tls.authorities has 0, which is that of a release of version 0.2.0, and there is none" }}
      {{- end }}
      {{- range $kind := list "server" "peer" }}
        {{- if eq $number "0" }}
          {{- $_ := set $data (print $kind ".crt") (get $shared "ca.crt") }}
        {{- else }}
          {{- $made := genCA (printf "Kvorum %s authority %s" $kind $number) 7300 }}
          {{- $_ := merge $data (dict (print $kind ".crt") (b64enc $made.Cert) (print $kind ".key") (b64enc $made.Key)) }}
        {{- end }}
      {{- end }}
      {{- include "kvorum.secret" (dict "root" $ "order" "0" "name" $secret "data" $data) }}
    {{- end }}
    {{- $issuer = $issuer | default $data }}
    {{- range $kind := list "server" "peer" }}
      {{- $_ := set $trusted $kind (print (get $trusted $kind) (get $data (print $kind ".crt") | b64dec)) }}
    {{- end }}
  {{- end }}

  {{- $members := include "kvorum.members" $ }}
  {{- $service := printf "%s.%s" $name $namespace }}
  {{- $names := dict "server" (concat (list "localhost" "127.0.0.1" $members (print "*." $members) $name $service (print $service ".svc") (print $service ".svc." $.Values.clusterDomain)) $.Values.tls.extraNames) }}
  {{- if not $.Values.tls.existingPeerSecret }}
    {{- $_ := set $names "peer" (list $members (print "*." $members)) }}
  {{- end }}
  {{- $today := div (now | unixEpoch) 86400 }}
  {{- $days := int $.Values.tls.days }}
  {{- range $kind, $all := $names }}
    {{- $secret := printf "%s-%s" $name $kind }}
    {{- $old := lookup "v1" "Secret" $namespace $secret }}
    {{- $terms := printf "authorities %s; %d days; %s" $numbers $days (join "," $all) }}
    {{- $age := sub $today (dig "metadata" "annotations" "kvorum/day" "0" $old) }}
    {{- if or (ne $terms (dig "metadata" "annotations" "kvorum/terms" "" $old)) (gt (mul $age 2) $days) }}
      {{- $data := pick (dig "data" $shared $old) "tls.crt" "tls.key" }}
      {{- if get $issuer (print $kind ".key") }}
        {{- $addresses := list }}
        {{- $hosts := list }}
        {{- range $all }}
          {{- if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ else }}{{ $hosts = append $hosts . }}{{ end }}
        {{- end }}
        {{- $made := genSignedCert (print "Kvorum " $kind) $addresses $hosts $days (buildCustomCert (get $issuer (print $kind ".crt")) (get $issuer (print $kind ".key"))) }}
        {{- $data = dict "tls.crt" (b64enc $made.Cert) "tls.key" (b64enc $made.Key) }}
      {{- else if $.Values.tls.extraNames }}
        {{- fail "the authority of version 0.2.0 cannot sign for tls.extraNames: change it first, with tls.authorities" }}
      {{- end }}
      {{- $_ := set $data "ca.crt" (get $trusted $kind | b64enc) }}
      {{- include "kvorum.secret" (dict "root" $ "order" "1" "name" $secret "data" $data "notes" (dict "kvorum/terms" $terms "kvorum/day" (toString $today))) }}
    {{- end }}
  {{- end }}

  {{- if ne $numbers (include "kvorum.presentAuthorities" $) }}
    {{- include "kvorum.secret" (dict "root" $ "order" "2" "name" (include "kvorum.clientSecret" $) "data" (dict "ca.crt" (b64enc $trusted.server)) "notes" (dict "kvorum/authorities" $numbers)) }}
  {{- end }}
{{- end }}
