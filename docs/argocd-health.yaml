# Under data of the ConfigMap argocd-cm. A lock or a node set is healthy when its condition Ready is True for the latest change.
resource.customizations.health.holdfast.dev_DistributedLock: |
  local health = {status = "Progressing", message = "the operator has not processed the latest change yet"}
  for _, condition in ipairs(obj.status and obj.status.conditions or {}) do
    if condition.type == "Ready" and condition.observedGeneration == obj.metadata.generation then
      health.message = condition.message
      if condition.status == "True" then
        health.status = "Healthy"
      elseif condition.reason ~= "NodeSetStarting" then
        health.status = "Degraded"
      end
    end
  end
  for _, condition in ipairs(obj.status and obj.status.conditions or {}) do
    if condition.type == "Suspended" and condition.observedGeneration == obj.metadata.generation then
      if condition.status == "True" then
        return {status = "Suspended", message = condition.message}
      elseif health.status == "Healthy" then
        return {status = "Progressing", message = condition.message}
      end
    end
  end
  return health
resource.customizations.health.holdfast.dev_RedisNodeSet: |
  local health = {status = "Progressing", message = "the operator has not processed the latest change yet"}
  for _, condition in ipairs(obj.status and obj.status.conditions or {}) do
    if condition.type == "Ready" and condition.observedGeneration == obj.metadata.generation then
      health.message = condition.message
      if condition.status == "True" then
        health.status = "Healthy"
      elseif condition.reason ~= "NodesStarting" and condition.reason ~= "Bootstrapping" then
        health.status = "Degraded"
      end
    end
  end
  return health
# Only for locks with readinessGate: Holder. This replaces Argo CD's check of all Deployments. One with the annotation
# holdfast-holders needs only that many available pods. All others need all their pods, as before.
resource.customizations.health.apps_Deployment: |
  local status = obj.status or {}
  if obj.spec.paused then
    return {status = "Suspended", message = "the rollout is paused"}
  end
  if (status.observedGeneration or 0) < obj.metadata.generation then
    return {status = "Progressing", message = "Kubernetes has not processed the latest change yet"}
  end
  local updated, available = status.updatedReplicas or 0, status.availableReplicas or 0
  local needed = updated
  local holders = (obj.metadata.annotations or {})["holdfast-holders"]
  if holders then
    holders = tonumber(holders)
    if not holders or holders < 1 then
      return {status = "Degraded", message = "set the annotation holdfast-holders to the lock's holders, such as 1"}
    end
    if holders < needed then
      needed = holders
    end
  end
  local isDone = updated >= (obj.spec.replicas or 1) and (status.replicas or 0) <= updated and available >= needed
  local message = updated .. " of " .. (status.replicas or 0) .. " pods are updated, " .. available .. " available"
  -- Behind a readiness gate, the deadline always passes, because Kubernetes waits for all pods.
  if not (holders and isDone) then
    for _, condition in ipairs(status.conditions or {}) do
      if condition.type == "Progressing" and condition.reason == "ProgressDeadlineExceeded" then
        return {status = "Degraded", message = "the progress deadline has passed; " .. message}
      end
    end
  end
  return {status = isDone and "Healthy" or "Progressing", message = message}
