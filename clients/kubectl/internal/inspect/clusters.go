package inspect

import (
	"io"
	"strconv"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

// printClusters shows each cluster of a shared lock, and the troubles that the line said has not named.
func printClusters(out io.Writer, situation rules.Situation, said string) {
	lock := situation.Lock
	if len(lock.Status.Clusters) == 0 {
		text.Linef(out, "  This is cluster %s. The others are unknown, because too few nodes answer.", lock.Status.Cluster)
	} else {
		text.Table(out, "  ", clusterRows(lock))
	}
	for _, trouble := range []string{rules.NoStandby(lock), rules.Disagreement(situation.NodeSet)} {
		if !strings.Contains(said, trouble) {
			text.Linef(out, "  !! %s", trouble)
		}
	}
	if move := lock.Condition("HandedOver"); move.Status == "False" {
		text.Linef(out, "  -- hand-over: %s", move.Message)
	}
}

func clusterRows(lock cluster.Lock) [][]string {
	rows := [][]string{{"CLUSTER", "CANDIDATES", "STATE"}}
	for _, share := range lock.Status.Clusters {
		rows = append(rows, []string{clusterName(lock, share.Name), strconv.Itoa(share.Candidates), rules.Role(lock, share)})
	}
	return rows
}

// clusterName marks the cluster to which the person is connected.
func clusterName(lock cluster.Lock, name string) string {
	if name != "" && name == lock.Status.Cluster {
		return name + " (this one)"
	}
	return name
}

// holdersCluster is "" unless a pod holds a shared lock.
func holdersCluster(lock cluster.Lock) string {
	if holders := lock.Holders(); len(holders) > 0 {
		return clusterName(lock, holders[0].Cluster)
	}
	return ""
}

// inCluster ends a sentence about the holder.
func inCluster(lock cluster.Lock) string {
	if name := holdersCluster(lock); name != "" {
		return " in cluster " + name
	}
	return ""
}
