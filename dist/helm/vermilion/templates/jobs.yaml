{{- /* Every revision has these jobs, because a rollback runs the hooks of the revision to which it returns. */}}
{{- $backlog := include "vermilion.configBytes" (list . "repl-backlog-size" (include "vermilion.backlog" .)) }}
{{- $shrink := list "redis-pod" "shrink" (include "vermilion.maxmemoryOption" .) (print "--backlog=" $backlog) }}
{{- $shrink = concat $shrink (include "vermilion.revisionOptions" . | fromJsonArray) | toJson }}
{{ include "vermilion.hook" (list . "shrink" "pre-upgrade,pre-rollback" $shrink) }}
{{- if eq .Values.mode "durable" }}
{{- /* With OnDelete, the job would wait for a pod with the new files, which nothing creates. */}}
{{- $apply := include "vermilion.applyCommand" (list . (ne .Values.updateStrategy.type "OnDelete")) }}
---
{{ include "vermilion.hook" (list . "apply" "post-install,post-upgrade,post-rollback" $apply) }}
{{- else if eq .Values.mode "cluster" }}
{{- $apply := include "vermilion.applyCommand" (list . false) }}
---
{{ include "vermilion.hook" (list . "apply" "post-upgrade,post-rollback" $apply) }}
{{- end }}
