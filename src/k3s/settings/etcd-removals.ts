/** The flags that became feature gates. Source: `ExperimentalFlagToFeatureMap` in server/features of etcd 3.6. */
const gates: Readonly<Record<string, string>> = {
  'compact-hash-check-enabled': 'CompactHashCheck',
  'enable-lease-checkpoint': 'LeaseCheckpoint',
  'enable-lease-checkpoint-persist': 'LeaseCheckpointPersist',
  'initial-corrupt-check': 'InitialCorruptCheck',
  'stop-grpc-service-on-defrag': 'StopGRPCServiceOnDefrag',
  'txn-mode-write-with-shared-buffer': 'TxnModeWriteWithSharedBuffer',
};

/** The argument that replaces an `experimental-` flag since etcd 3.6; `undefined` for other flags. */
export function etcdReplacement(flag: string, value: string): string | undefined {
  const [, name] = /^experimental-(.+)$/.exec(flag) ?? [];
  if (name === undefined) return undefined;
  const gate = gates[name];
  return gate === undefined ? name.replace('catch-up', 'catchup') : `feature-gates=${gate}=${value}`;
}
