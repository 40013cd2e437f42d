package steer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// timeLayoutForHandOverRequest formats the timestamp in a cross-cluster hand-over request. It has milliseconds to keep
// requests distinct, because the operator executes each annotation value only once.
const timeLayoutForHandOverRequest = "2006-01-02T15:04:05.000Z"

// handOverToCluster implements --to-cluster. It annotates the lock and waits for the operators, because only they can
// coordinate across clusters.
func (c *handOverCommand) handOverToCluster(ctx context.Context, api cluster.API, s *survey.Survey, lock cluster.Lock, out io.Writer) error {
	name, began := lock.Metadata.Name, c.Clock.Now()
	if holders := lock.Holders(); lock.IsMultiCluster() && len(holders) > 0 && holders[0].Cluster == c.toCluster {
		text.PrintLinef(out, "%s holds %s in cluster %s already.", holders[0].Pod, name, c.toCluster)
		return nil
	}
	localHolders := holdersAmong(s.LockSnapshot(lock).Pods, lock)
	if err := c.validateHandOverToCluster(lock, localHolders); err != nil {
		return err
	}

	request := c.toCluster + " " + began.UTC().Format(timeLayoutForHandOverRequest)
	if err := api.RequestHandOverToCluster(lock, request); cluster.IsRBACDenied(err) {
		return fmt.Errorf("you may not patch DistributedLocks in %s, which --to-cluster needs; ask for that right", s.ScopeDescription())
	} else if err != nil {
		return fmt.Errorf("%s cannot be asked to move: %w", name, err)
	}
	if tool := lock.ToolRevertingHandOver(); tool != "" {
		warnManifestConflict(out, tool, "the annotation "+cluster.HandOverAnnotation, "move "+name+" again")
	}
	withdraw := fmt.Sprintf("To withdraw the request, run kubectl -n %s annotate dlock %s %s-", lock.Metadata.Namespace, name, cluster.HandOverAnnotation)
	text.PrintLinef(out, "%s hands %s over to cluster %s. The holder keeps the lock until the validity that its application was given ends.", holderNames(lock), name, c.toCluster)
	var current cluster.Lock
	err := c.pollUntil(ctx, c.Clock, func() (err error) {
		if current, err = rereadLock(api, lock); err != nil {
			return err
		}
		return checkHandOverToClusterDone(current, request)
	})
	switch holders := current.Holders(); {
	case errors.As(err, &permanentError{}):
		return fmt.Errorf("%w\nSee kubectl holdfast status %v", err, lock)
	case err != nil:
		return fmt.Errorf("%w\nThe hand-over may still happen. %s", err, withdraw)
	case len(holders) > 0 && holders[0].Cluster == c.toCluster:
		text.PrintLinef(out, "%s holds %s in cluster %s with token %d, after %s.", holders[0].Pod, name, c.toCluster, holders[0].FencingToken, rules.FormatElapsed(began, c.Clock.Now()))
	default:
		// The hand-over is done, but the status does not name the new holder yet. If this cluster is the target, the
		// operator sees the holder in Redis before the holder's pod condition reports it.
		text.PrintLinef(out, "%s came to cluster %s, after %s.", name, c.toCluster, rules.FormatElapsed(began, c.Clock.Now()))
	}
	return nil
}

// validateHandOverToCluster returns an error unless the lock can move to the target cluster now. A request that stayed
// pending could move the lock later, when nobody expects it.
func (c *handOverCommand) validateHandOverToCluster(lock cluster.Lock, localHolders []cluster.Pod) error {
	name, clusters := lock.Metadata.Name, lock.ClusterNames()
	switch index := slices.Index(clusters, c.toCluster); {
	case !lock.IsMultiCluster():
		return fmt.Errorf("no clusters share %s; that needs a RedisNodeSet with external.clusters, and clusterName in the chart; see docs/clusters.md", name)
	case len(clusters) == 0:
		return fmt.Errorf("the operator does not read a quorum of the Redis nodes of %s; see kubectl holdfast status %v", name, lock)
	case index < 0:
		return fmt.Errorf("%s has no cluster %q%s", name, c.toCluster, text.SanitizeLine(text.SuggestionSuffix(c.toCluster, clusters)))
	case len(lock.Holders()) == 0:
		return fmt.Errorf("nobody holds %s; see kubectl holdfast status %v", name, lock)
	case lock.Status.Clusters[index].Candidates == 0:
		return fmt.Errorf("no pod of cluster %s can take %s over; with its context, see kubectl holdfast --context CONTEXT status %v", c.toCluster, name, lock)
	case len(localHolders) > 0:
		return checkLockLossIsSafe(c.Out, localHolders[0])
	}
	return nil
}

// checkHandOverToClusterDone returns nil once the operator has completed this request, and otherwise an error that says
// why not. It ignores the HandedOver condition until the status names this request, because an earlier request may have
// left the condition True.
func checkHandOverToClusterDone(lock cluster.Lock, request string) error {
	switch done := lock.Condition("HandedOver"); {
	case lock.Status.HandOver.Request == request && done.Status == cluster.True:
		return nil
	case lock.Metadata.Annotations[cluster.HandOverAnnotation] != request:
		return permanentError{errors.New("somebody has changed the annotation " + cluster.HandOverAnnotation + "; if a tool applies the lock from Git, set it there")}
	case lock.Status.HandOver.Request != request:
		return errors.New("the operator has not seen the request; see kubectl holdfast check -n " + lock.Metadata.Namespace)
	case slices.Contains([]cluster.Reason{cluster.HandOverFailed, cluster.UnknownCluster, cluster.NotAcrossClusters}, done.Reason):
		return permanentError{errors.New(text.SanitizeLine(done.Message))}
	default:
		return errors.New(text.SanitizeLine(done.Message))
	}
}

// remoteHolderError returns the error, with advice, for a hand-over of a lock that another cluster holds.
func remoteHolderError(lock cluster.Lock, holder cluster.Term) error {
	return fmt.Errorf("%s holds %s in cluster %s, and this is cluster %s\nTo move it here, run %s\nTo move it within %[3]s, run the command with the --context of that cluster",
		text.SanitizeLine(holder.Pod), lock.Metadata.Name, text.SanitizeLine(holder.Cluster), text.SanitizeLine(lock.Status.Cluster), formatCommandToHandOverToCluster(lock, lock.Status.Cluster))
}

// parseRemoteCluster returns the name of another cluster if the user has written "cluster" or "pod.cluster" as the
// successor.
func parseRemoteCluster(lock cluster.Lock, requestedSuccessor string) (string, bool) {
	name := requestedSuccessor[strings.LastIndex(requestedSuccessor, ".")+1:]
	return name, name != lock.Status.Cluster && slices.Contains(lock.ClusterNames(), name)
}

func formatCommandToHandOverToCluster(lock cluster.Lock, name string) string {
	return fmt.Sprintf("kubectl holdfast hand-over %v --to-cluster %s", lock, text.SanitizeLine(name))
}

// pausedRemotelyError returns an error if another cluster has paused the lock, and nil otherwise.
func pausedRemotelyError(lock cluster.Lock) error {
	if by := lock.RemoteClustersPausing(); len(by) > 0 {
		return fmt.Errorf("%s is paused by %s; with its context, run kubectl holdfast --context CONTEXT resume %v", lock.Metadata.Name, text.SanitizeLine(rules.FormatClusters(by)), lock)
	}
	return nil
}
