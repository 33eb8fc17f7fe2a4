package main

import (
	"time"

	"github.com/hashicorp/raft"
)

// The default settings, with the sizes of the cluster file.
func newSettings(ip string) *raft.Config {
	settings := raft.DefaultConfig()
	settings.LocalID, settings.LogLevel = raft.ServerID(ip), "INFO"
	// Raft compares the log with the threshold only at this interval, so both shrink together.
	threshold := size("SNAPSHOT_THRESHOLD")
	settings.SnapshotInterval = settings.SnapshotInterval * time.Duration(threshold) / time.Duration(settings.SnapshotThreshold)
	settings.SnapshotThreshold = uint64(threshold)
	settings.TrailingLogs = uint64(size("TRAILING_LOGS"))
	settings.MaxAppendEntries = size("MAX_APPEND_ENTRIES")
	return settings
}
