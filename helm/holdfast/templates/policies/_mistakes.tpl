{{/* The match conditions and variables that the policies in mistakes.yaml share. `pod` is the CEL expression for the
pod or pod template. `around` is the CEL expression for a list of the metadata of the objects that enclose the
template. */}}
{{- define "holdfast.mistakes" -}}
{{- $prefix := "(?i)(/|^holdfast.dev.?)" -}}
matchConditions:
  # A copy by kubectl debug may have neither labels nor annotations, but it has the volumes.
  - name: mentions-holdfast
    expression: >-
      ([dyn({{ .pod }}.?metadata.orValue({}))] + {{ .around }}).exists(m,
        [m.?labels.orValue({}), m.?annotations.orValue({})].exists(keys, keys.exists(key,
          key.matches('{{ include "holdfast.ourKeys" . }}')))) ||
      {{ .pod }}.spec.?volumes.orValue([]).exists(v, v.name == 'holdfast' &&
        v.?projected.?sources.orValue([]).exists(s, s.?serviceAccountToken.?path.orValue('') == 'kubernetes/token'))
variables:
  - name: pod
    expression: >-
      {{ .pod }}
  - name: subject
    expression: >-
      request.kind.kind == 'Pod' ? 'this pod' : 'the pod template of ' + request.kind.kind + ' ' + object.metadata.name
  - name: labels
    expression: dyn(variables.pod.?metadata.?labels.orValue({}))
  - name: annotations
    expression: dyn(variables.pod.?metadata.?annotations.orValue({}))
  - name: label
    expression: string(variables.labels[?'holdfast.dev/inject'].orValue(''))
  - name: locks
    expression: >-
      string(variables.annotations[?'holdfast.dev/locks'].orValue('')).split(',').map(lock, lock.trim()).filter(lock, lock != '')
  - name: start
    expression: string(variables.annotations[?'holdfast.dev/start'].orValue('Always'))
  - name: onLost
    expression: string(variables.annotations[?'holdfast.dev/on-lost'].orValue(''))
  - name: refusals
    expression: "['false', 'disabled', 'no', 'off', '0']"
  - name: optsOut
    expression: variables.label.lowerAscii() in variables.refusals
  # The label and annotation keys that are meant for Holdfast: first those of the pod, then those of the enclosing objects.
  - name: keys
    expression: >-
      ([dyn(variables.pod.?metadata.orValue({}))] + {{ .around }}).map(m,
        m.?labels.orValue({}).map(key, {'kind': 'label', 'key': string(key), 'value': string(m.labels[key])}) +
        m.?annotations.orValue({}).map(key, {'kind': 'annotation', 'key': string(key), 'value': string(m.annotations[key])})
      ).map(found, found.filter(it, it.key.matches('{{ include "holdfast.ourKeys" . }}')))
  - name: known
    expression: >-
      '^label (holdfast[.]dev/inject|holder[.]holdfast[.]dev/.+)$|' +
      '^annotation (holdfast[.]dev/(locks|start|on-lost|node-sets|shard-counts|cannot-resume|may-start)|(fencing-token|shards|resign|rollout|named|requested|failed|nudge)[.]holdfast[.]dev/.+)$|' +
      '^annotation holdfast[.]dev/sidecar-(port|health-port|(cpu|memory)-(request|limit))$'
  # `meant` is set if an unknown key looks like a misspelling, and the correct key does not already give the pod that
  # setting. Any other unknown key may belong to a newer version, so it must not block a pod after a rollback.
  - name: unknown
    expression: >-
      variables.keys[0].filter(it, !(it.kind + ' ' + it.key).matches(variables.known)).map(it, {
        'name': string(it.kind + ' ' + it.key),
        'meant':
          it.key.matches('{{ $prefix }}({{ include "holdfast.likeLocks" . }})$') &&
          it.value.split(',').exists(lock, lock.trim() != '' && !(lock.trim() in variables.locks))
          ? 'annotation holdfast.dev/locks'
          : variables.start != 'WhenHeld' && (it.value.matches('(?i)^when.?held$') ||
            variables.label == 'true' && it.value.lowerAscii() != 'always' &&
            it.key.matches('{{ $prefix }}({{ include "holdfast.likeStart" . }})$'))
          ? 'annotation holdfast.dev/start'
          : variables.onLost != 'Stop' && it.value.lowerAscii() == 'stop' &&
            it.key.matches('{{ $prefix }}({{ include "holdfast.likeOnLost" . }})$')
          ? 'annotation holdfast.dev/on-lost'
          : variables.label != 'true' && it.value != '' && !(it.value.lowerAscii() in variables.refusals) &&
            it.key.matches('{{ $prefix }}({{ include "holdfast.likeInject" . }})$')
          ? 'label holdfast.dev/inject'
          : ''})
  - name: misspelled
    expression: variables.unknown.filter(it, it.meant != '')
  # The containers that an earlier injection has left in a copied pod.
  - name: sidecars
    expression: >-
      variables.pod.spec.?initContainers.orValue([]).filter(c,
        c.name == 'holdfast' && c.?volumeMounts.orValue([]).exists(m, m.mountPath == '/etc/holdfast'))
  - name: environment
    expression: dyn(variables.sidecars[?0].?env.orValue([]))
  - name: sidecarWaits
    expression: variables.environment.exists(e, e.name == 'HOLDFAST_START' && e.?value.orValue('') == 'WhenHeld')
  - name: isCopy
    expression: size(variables.sidecars) > 0 && variables.label != 'true'
  - name: volumes
    expression: variables.pod.spec.?volumes.orValue([]).filter(v, has(v.projected) && has(v.projected.sources))
  - name: wasWhenHeld
    expression: >-
      variables.volumes.exists(v, v.name == 'holdfast' &&
        v.projected.sources.exists(s, s.?downwardAPI.?items.orValue([]).exists(item, item.path == 'when-held')))
  - name: mountsOtherLocks
    expression: >-
      variables.volumes.exists(v, v.name == 'holdfast-locks' && variables.locks.exists(lock,
        !v.projected.sources.exists(s, s.?secret.?name.orValue('') == 'holdfast-' + lock + '-lock')))
  # Why the pod must not be created; empty if it may. Only the first reason is reported, because one mistake often causes
  # several.
  - name: mistake
    expression: >-
      variables.isCopy
      ? (variables.environment.exists(e, e.name == 'HOLDFAST_INJECT_LABEL') ? '' :
        'is a copy of a pod with the sidecar of an older version, which would take the lock unseen; ' +
        'recreate the original first, or run kubectl debug without --copy-to')
      : variables.optsOut
      ? ''
      : size(variables.misspelled) > 0
      ? 'has the ' + variables.misspelled[0].name + ', which Holdfast does not read; write the ' + variables.misspelled[0].meant
      : variables.label != '' && variables.label != 'true'
      ? 'has the label holdfast.dev/inject: "' + variables.label + '"; write "true", or "false" to run without a lock'
      : variables.label == '' && variables.wasWhenHeld
      ? 'is a copy of a pod with holdfast.dev/start: WhenHeld and has no sidecar, so it would work without the lock; ' +
        'run kubectl debug without --copy-to'
      : variables.label == '' && (size(variables.locks) > 0 || !(variables.start in ['', 'Always']))
      ? 'has the annotation holdfast.dev/' + (size(variables.locks) > 0 ? 'locks' : 'start') + ' but no label holdfast.dev/inject; ' +
        'set that label to "true" beside the annotation, on the pod template, or to "false" to run without a lock'
      : size(variables.sidecars) > 0 && (variables.mountsOtherLocks || variables.start == 'WhenHeld' && !variables.sidecarWaits)
      ? 'has a copied sidecar that does not match holdfast.dev/locks or holdfast.dev/start; ' +
        'remove the init container "holdfast" and the volumes "holdfast" and "holdfast-locks"'
      : size(variables.sidecars) > 0 && variables.onLost == 'Stop' && !variables.environment.exists(e, e.name == 'HOLDFAST_STOP_WITHIN')
      ? 'has holdfast.dev/on-lost: Stop, but a sidecar that would not stop it; ' +
        'wait until the operator is upgraded, or remove the init container "holdfast" from a copy'
      : ''
{{- end -}}
