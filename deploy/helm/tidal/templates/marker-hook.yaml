{{- /*
Once the cluster is healthy, a ConfigMap records that it exists. The ConfigMap outlives the volumes, so if they are all lost, the
pods neither form an empty cluster nor restore an old backup again. It also makes the members hold upgrades, which the last hook
finalizes. A pod template could do neither, because it would also apply to the first start, and to releases without hooks.

Helm leaves hooks behind when it uninstalls a release, so a new release with the same name first removes the ConfigMap. Argo CD
runs the hooks before an installation and an upgrade in every sync, but its lookups find nothing.
*/ -}}
{{- if include "tidal.hasHooks" . }}
{{- $marker := include "tidal.marker" . }}
{{- $events := "post-install,post-upgrade,post-rollback" }}
{{- if include "tidal.isReady" . }}
{{- $events = print $events ",pre-upgrade" }}
{{- end }}
{{- $hooks := dict $events "before-hook-creation" }}
{{- if lookup "v1" "ConfigMap" .Release.Namespace $marker }}
{{- $_ := set $hooks "pre-install" "before-hook-creation,hook-succeeded" }}
{{- end }}
{{- range $events, $deletePolicy := $hooks }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $marker }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-weight: "1"   # after the hook that waits for a healthy cluster
    helm.sh/hook-delete-policy: {{ $deletePolicy }}
data:
  name: {{ $marker }}
  hold-upgrade: "true"
{{- end }}
{{- end }}
