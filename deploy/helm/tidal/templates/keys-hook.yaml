{{- /*
The first installation generates the keys. The Secret is a hook, so that it belongs to the operator from then on: no upgrade
changes it, no rollback brings a revoked key back, and it stays with the volumes after an uninstall.

Without a connection to the API server, as in Argo CD, every lookup is empty, and each sync would replace the keys. With one,
a list is never empty, even if it has no items.
*/ -}}
{{- $isConnected := lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}
{{- $secret := include "tidal.keysSecret" . }}
{{- if and .Release.IsInstall $isConnected (not .Values.keysSecret) (not (lookup "v1" "Secret" .Release.Namespace $secret)) }}
{{- $operator := randBytes 32 | sha256sum }}
{{- $backup := randBytes 32 | sha256sum }}
{{- $app := randBytes 32 | sha256sum }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  annotations:
    helm.sh/hook: pre-install
data:
  peer.key: {{ randBytes 32 }}
  operator.key: {{ b64enc $operator }}
  backup.key: {{ b64enc $backup }}
  app.key: {{ b64enc $app }}
  api.keys: {{ printf "operator read,write,operate %s\nbackup backup %s\napp read,write %s\n" $operator $backup $app | b64enc }}
{{- end }}
