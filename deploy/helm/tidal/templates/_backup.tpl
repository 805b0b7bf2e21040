{{/* The number of backup agents. The value is missing after helm upgrade --reuse-values from a chart without it. */}}
{{- define "tidal.backupAgents" }}{{ kindIs "invalid" .Values.backup.agents | ternary 2 .Values.backup.agents | int }}{{ end }}

{{/* The flags with which an agent declares a policy, as list items. The argument is .Values.backup. */}}
{{- define "tidal.backupPolicy" -}}
- {{ printf "--store=%s" .store | include "tidal.literal" }}
- --follow={{ .follower.enabled }}
{{- if not .cron.enabled }}
- --every=0
- --keep=0
{{- else }}
{{- if .cron.schedule }}
{{ include "tidal.cronFlags" .cron.schedule }}
{{- else }}
- --every={{ required "backup.cron.schedule is empty, so backup.cron.every must be the interval between backups, such as 7d" .cron.every }}
{{- end }}
- --keep={{ int .cron.keep }}
{{- end }}
{{- range .recipients }}
- --recipient={{ . }}
{{- end }}
{{- end }}

{{/* Converts a cron schedule to the flags --every and --at, as list items. It fails unless they select the same times. */}}
{{- define "tidal.cronFlags" -}}
{{- $macros := dict "@hourly" "0 * * * *" "@daily" "0 0 * * *" "@midnight" "0 0 * * *" "@weekly" "0 0 * * 0" -}}
{{- $fields := regexSplit "\\s+" (get $macros (trim .) | default (trim .) | replace "?" "*") -1 -}}
{{- $every := "" -}}
{{- $at := "" -}}

{{- if eq (len $fields) 5 -}}
  {{- $minutes := include "tidal.cronField" (dict "text" (index $fields 0) "size" 60) | fromJson -}}
  {{- $hours := include "tidal.cronField" (dict "text" (index $fields 1) "size" 24) | fromJson -}}
  {{- $days := slice $fields 2 | join " " | lower -}}
  {{- $isHourly := eq (int $minutes.step) 60 -}}
  {{- $isEveryDay := regexMatch "^\\*(/1)? \\*(/1)? (\\*(/1)?|0-6)$" $days -}}
  {{- $isWeekly := regexMatch "^\\* \\* ([0-6]|sun|mon|tue|wed|thu|fri|sat)$" $days -}}
  {{- $at = printf "%02d:%02d" (int $hours.first) (int $minutes.first) -}}

  {{- if and $isEveryDay $isHourly $hours.step -}}
    {{- $every = printf "%dh" (int $hours.step) -}}
  {{- else if and $isEveryDay $minutes.step (eq (int $hours.step) 1) -}}
    {{- $every = printf "%dm" (int $minutes.step) -}}
  {{- else if and $isWeekly $isHourly (eq (int $hours.step) 24) -}}
    {{- $names := dict "0" "sun" "1" "mon" "2" "tue" "3" "wed" "4" "thu" "5" "fri" "6" "sat" -}}
    {{- $weekday := last $fields | lower -}}
    {{- $every = "7d" -}}
    {{- $at = printf "%s,%s" (get $names $weekday | default $weekday) $at -}}
  {{- end -}}
{{- end -}}

{{- if not $every -}}
{{- fail (printf "backup.cron.schedule is %q, which the backup agents cannot follow exactly; use evenly spaced times, such as \"0 */6 * * *\" or \"0 2 * * 0\", or set it to \"\" and backup.cron.every to an interval, such as 7d" .) -}}
{{- end -}}
- --every={{ $every }}
- --at={{ $at }}
{{- end }}

{{/*
The first value and the step of a cron field, as JSON, or an empty object unless its values are evenly spaced around the clock.
Takes a dict with text and size, which is 60 for minutes and 24 for hours.
*/}}
{{- define "tidal.cronField" -}}
{{- $size := .size -}}
{{- $selected := list -}}
{{- $isValid := true -}}

{{- range splitList "," .text -}}
  {{- $parts := splitList "/" . -}}
  {{- $bounds := first $parts | replace "*" (printf "0-%d" (sub $size 1)) | splitList "-" -}}
  {{- $from := first $bounds | atoi -}}
  {{- $to := last $bounds | atoi -}}
  {{- $step := 1 -}}
  {{- if eq (len $parts) 2 -}}
    {{- $step = last $parts | atoi -}}
    {{- /* 5/15 means 5-59/15. */ -}}
    {{- if eq (len $bounds) 1 }}{{ $to = sub $size 1 | int }}{{ end -}}
  {{- end -}}

  {{- $isWellFormed := regexMatch "^(\\*|[0-9]{1,2}(-[0-9]{1,2})?)(/[0-9]{1,2})?$" . -}}
  {{- if and $isWellFormed (le $from $to) (lt $to $size) (gt $step 0) -}}
    {{- $selected = concat $selected (untilStep $from (add1 $to | int) $step) | uniq -}}
  {{- else -}}
    {{- $isValid = false -}}
  {{- end -}}
{{- end -}}

{{- $result := dict -}}
{{- if and $isValid (eq (mod $size (len $selected | max 1)) 0) -}}
  {{- $step := div $size (len $selected) -}}
  {{- $first := mod (first $selected) $step -}}
  {{- $result = dict "first" $first "step" $step -}}
  {{- range $selected }}{{ if ne (mod . $step) $first }}{{ $result = dict }}{{ end }}{{ end -}}
{{- end -}}
{{- toJson $result -}}
{{- end }}
