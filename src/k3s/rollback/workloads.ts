import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { sh } from '../../core/shell.ts';
import { type ApiFact, askEach, askStable, type Fact } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, unchanged } from '../../engine/step.ts';
import { importsInCluster } from '../node/import-watch.ts';
import { k3sNode } from '../node-view/node.ts';
import { restoreStep } from '../restore/restore-step.ts';
import { changesVersion } from '../restore/rules/restore-plan.ts';
import { type Baseline, baselineOf, shortfalls } from '../workloads/baseline.ts';
import { controlledWait, type Decision, type Poll } from '../workloads/controlled-wait.ts';
import { newestRecord, recordPath, rolloutRecord } from '../workloads/facts/rollout-record.ts';
import { type WorkloadReading, workloadsFact } from '../workloads/facts/workloads.ts';
import { removeRecord, replaceRollout } from '../workloads/record-store.ts';
import { areStarting, shortfallText, unreadableText } from '../workloads/unavailable.ts';
import { withUnavailable } from '../workloads/workload-state.ts';
import { workloadsNotBack, workloadsStillDown } from './error-codes.ts';

export const k3sRollbackBaselineStep = restoreStep({
  name: 'k3s_rollback_baseline',
  nodeEffect: 'live',
  summary:
    'The rollback replaces an unfinished rollout in the record of the server. Its baseline has the workloads that are available now, or were before that rollout.',
  does: { does: 'update the baseline of the workloads', minor: true },
  args: argumentsOf([], {
    ended: flag('Whether the rollback has ended, so that the record is removed instead.'),
  }),
  part(plan, _host, { ended = false }) {
    // After its restore, the workloads of the snapshot would be the baseline.
    const isDue = ended
      ? plan.version?.started !== undefined
      : changesVersion(plan) && plan.source.data !== 'restored';
    return isDue ? { ended } : undefined;
  },
  look({ ended }, host) {
    const { servers, settings } = k3sNode(host);
    return {
      records: askEach(ended ? [] : servers, rolloutRecord),
      readings: askEach(
        ended || !settings.workloadGate ? [] : servers,
        workloadsFact(settings.workloadExempt, true),
      ),
    };
  },
  plan({ records, readings }, { ended }) {
    if (ended)
      return change('the rollback has ended', [{ ...removeRecord, danger: 'none' }], { imperative: true });
    const state = [...readings.values()].find((one) => one !== undefined && 'workloads' in one);
    const baseline = state === undefined ? [] : baselineOf(state);
    return change('all pods will end', replaceRollout(records.values(), 'rollback', baseline), {
      imperative: true,
      after: {},
    });
  },
});

/** 0 without a record. */
const recordSavedAtS: Fact<number> = {
  key: 'rollout:record-time',
  sh: sh`stat -c %Y ${recordPath} 2> /dev/null`,
  parse: ({ stdout }) => Number(stdout),
  volatile: 'cluster',
};

/**
 * A restored pod is Ready, with containers that are gone, until its kubelet reports. The baseline was saved before all containers ended.
 * @param nodes those whose containers have ended
 */
export function workloadsSinceRollback(
  exempt: readonly string[],
  nodes: readonly string[],
): ApiFact<WorkloadReading> {
  const fact = workloadsFact(exempt, true);
  return {
    ...fact,
    key: `${fact.key}:since-rollback`,
    read: async (api, onHost) => {
      const [reading, savedAtS] = await Promise.all([fact.read(api, onHost), onHost(recordSavedAtS)]);
      if ('unavailable' in reading) return reading;
      return withUnavailable(reading, ({ node, containerIds, runsForS }) =>
        containerIds !== '' && nodes.includes(node) && runsForS > api.nowS() - savedAtS
          ? 'it has not started since the rollback'
          : undefined,
      );
    },
  };
}

/** When all pods start at once, many fail until DNS and their databases are there. */
const settleS = 60;

/** The baseline is required. Other replicas may have been broken in the snapshot, so they are awaited only while they are starting. */
export function awaitWorkloads(
  baseline: Baseline,
  timeoutS: number,
  { reading, elapsedS, delay }: Poll<WorkloadReading>,
): Omit<Decision<never>, 'state'> {
  if ('unavailable' in reading) return { waitsFor: unreadableText(reading) };
  const required = shortfalls(baseline, reading);
  if (required.length > 0) return { waitsFor: shortfallText(required) };
  const hasTime = elapsedS < timeoutS / 2;
  // Services send requests to the pods of a deleted Node until Kubernetes deletes them, a minute later.
  const orphan = reading.workloads
    .flatMap(({ pods }) => pods)
    .find(({ node }) => node !== '' && !reading.nodes.has(node));
  if (orphan !== undefined && hasTime)
    return { waitsFor: `the pod ${orphan.name} of the deleted Node ${orphan.node} is not replaced yet` };
  const others = shortfalls(
    reading.workloads.map(({ uid, desired }) => ({ uid, available: desired, nodes: [] })),
    reading,
  );
  if (others.length === 0) return {};
  const mayCome = hasTime && (elapsedS < settleS || others.some((one) => areStarting([one])));
  return mayCome || delay?.isStalled === false
    ? { waitsFor: shortfallText(others) }
    : { warning: workloadsStillDown({ shortfalls: shortfallText(others) }) };
}

export const k3sRollbackWorkloadsStep = restoreStep({
  name: 'k3s_rollback_workloads',
  readsOnly: true,
  summary:
    'Waits until the restored workloads are available, with containers that have started since the rollback.',
  does: hostless('wait for the workloads'),
  part: ({ version }) => version,
  look: () => ({ record: askStable(rolloutRecord) }),
  plan({ record }, { nodesWithoutPods, acceptsUnavailable }, host) {
    const { workloadGate, workloadExempt, workloadTimeoutS } = k3sNode(host).settings;
    if (!workloadGate) return unchanged('workload_gate is false');
    const baseline = acceptsUnavailable ? [] : (newestRecord([record])?.rollout?.baseline ?? []);
    const wait = controlledWait({
      what: 'the workloads',
      fact: workloadsSinceRollback(workloadExempt, nodesWithoutPods),
      about: host.name,
      deadlineMs: workloadTimeoutS * 1000,
      delay: importsInCluster(k3sNode(host)),
      initial: undefined,
      decide: (state, poll) => ({ state, ...awaitWorkloads(baseline, workloadTimeoutS, poll) }),
      timedOut: (waited) => workloadsNotBack({ waited }),
    });
    return change('all pods have ended', [wait], { imperative: true, changesNothing: true });
  },
});
