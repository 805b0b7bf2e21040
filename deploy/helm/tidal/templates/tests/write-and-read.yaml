{{- /* For "helm test". The image has no shell, so each step is a container. The import also reuses a collection that a failed test has left. */ -}}
{{- if include "tidal.runsHooks" . }}
{{- $name := include "tidal.name" . }}
{{- $collection := printf "%s-helm-test" $name }}
{{- $endpoint := printf "%s://%s:9500" (include "tidal.scheme" .) $name }}
{{- $steps := dict
  "initContainers" (list
    (dict "name" "write" "args" (list "import" "items" "/run/tidal/test/items.csv" "--collection" $collection "--yes"))
    (dict "name" "read" "args" (list "items" "show" "probe" "--collection" $collection)))
  "containers" (list
    (dict "name" "delete" "args" (list "collections" "delete" $collection "--confirm" $collection))) -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  labels: {app.kubernetes.io/name: {{ $name }}-hook}
  annotations:
    helm.sh/hook: test
    {{- /* Before 4.1, Helm applies hook-succeeded before "helm test --logs" reads the log, and then fails. */}}
    {{- $readsLogFirst := semverCompare ">=4.1.0-0" .Capabilities.HelmVersion.Version }}
    helm.sh/hook-delete-policy: before-hook-creation{{ if $readsLogFirst }},hook-succeeded{{ end }}
    {{ $name }}/items: "id,title\nprobe,Probe\n"
spec:
  restartPolicy: Never
  activeDeadlineSeconds: {{ include "tidal.seconds" (include "tidal.startTimeout" .) | add 60 }}
  {{- include "tidal.pod" . | nindent 2 }}
  {{- with include "tidal.nodes" .Values }}{{ trim . | nindent 2 }}{{ end }}
  {{- range $kind, $containers := $steps }}
  {{ $kind }}:
    {{- range $containers }}
    - name: {{ .name }}
      image: {{ include "tidal.image" $ }}
      command: [/usr/bin/tidalctl, {{ join ", " .args }}]
      env:
        {{- include "tidal.ctlEnv" (dict "root" $ "key" "operator.key" "endpoints" $endpoint) | nindent 8 }}
      terminationMessagePolicy: FallbackToLogsOnError
      resources:
        requests: {cpu: 10m, memory: 32Mi}
        limits: {memory: 128Mi}
      {{- include "tidal.containerSecurity" $ | nindent 6 }}
      volumeMounts:
        - {name: items, mountPath: /run/tidal/test}
        {{- include "tidal.secretMounts" $ | nindent 8 }}
    {{- end }}
  {{- end }}
  volumes:
    - name: items
      downwardAPI:
        items: [{path: items.csv, fieldRef: {fieldPath: "metadata.annotations['{{ $name }}/items']"}}]
    {{- include "tidal.ctlVolumes" (dict "root" . "key" "operator.key" "path" "operator.key") | nindent 4 }}
{{- end }}
