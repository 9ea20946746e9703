import type { Action, DelayWatch } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import type { Diff, Refuse, ShortDiff } from '../../engine/step.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { changedSecret } from '../node/shown-settings.ts';
import { versionStep } from '../rules/chart-version.ts';
import { chartActions, installWaits, loginAction, runningWaits } from './chart-actions.ts';
import { chartMovedRefusal, chartTakenRefusal } from './chart-refusals.ts';
import { goneWait, releaseAction, removalActions, removalDangers } from './chart-removal.ts';
import { isSameSpec, type NextSpec, nextSpec, specDiff } from './chart-spec.ts';
import { accessSecretName, type DesiredChart, secretDigest, withDigest } from './desired-chart.ts';
import { type HelmChart, type KnownCharts, releaseMissing } from './facts/helm-charts.ts';
import type { Takeover } from './facts/installed-charts.ts';
import type { Holding } from './holding.ts';
import { allowPrivilegedPods, needsPrivilegedNamespace } from './pod-security.ts';

/** Collects the actions, reasons, diffs and dangers of all charts. */
export class ChartWork {
  readonly actions: Action[] = [];
  readonly reasons: string[] = [];
  /** In the imperative, for plans and logs. */
  readonly phrases: string[] = [];
  readonly diffs: Diff[] = [];
  readonly shortDiffs: ShortDiff[] = [];
  readonly dangers: KnownDanger[] = [];
  /** The charts of the cluster after the actions. */
  after: readonly HelmChart[];
  readonly secrets: Map<string, string>;
  readonly withSecurityLevel: Set<string>;
  isOnlyWaiting = true;

  constructor(
    private readonly there: KnownCharts,
    private readonly delay: DelayWatch,
    withSecurityLevel: readonly string[] = [],
  ) {
    this.withSecurityLevel = new Set(withSecurityLevel);
    this.after = there.charts;
    this.secrets = new Map(there.secrets);
  }

  remove(chart: HelmChart, holdings: readonly Holding[]): void {
    this.actions.push(...removalActions(chart, holdings, this.delay));
    this.reasons.push(`${chart.name} is no longer in the inventory or is marked absent`);
    this.phrases.push(`uninstall the chart ${chart.name}`);
    this.dangers.push(...removalDangers(chart, holdings));
    this.after = this.after.filter((one) => one !== chart);
    this.isOnlyWaiting = false;
  }

  release(chart: HelmChart, takeover: Takeover): void {
    this.actions.push(releaseAction(chart, takeover));
    this.reasons.push(`${chart.name} is no longer in the inventory, and ${takeover.manager} manages it`);
    this.phrases.push(`hand the chart ${chart.name} over to ${takeover.manager}`);
    this.after = this.after.map((one) => (one === chart ? { ...one, owner: 'others' } : one));
    this.isOnlyWaiting = false;
  }

  /** @returns a refusal if the chart must not be changed */
  add(desired: DesiredChart): Refuse | undefined {
    const { chart } = desired;
    const found = this.there.charts.find(
      ({ name, namespace }) => name === chart.name && namespace === 'kube-system',
    );
    const there = found?.state === 'removing' ? undefined : found;
    if (there !== undefined && there.owner !== 'fleet') return chartTakenRefusal(there);
    if (there !== undefined && there.targetNamespace !== chart.namespace)
      return chartMovedRefusal(chart, there);
    if (found?.state === 'removing') this.actions.push(goneWait(found, this.delay));
    this.#labelNamespace(chart);
    const next = nextSpec(desired, there, this.there.secrets);
    if (there === undefined || !isSameSpec(next.spec, there)) {
      const because = there === undefined ? 'not installed' : 'differs';
      this.#change(desired, next, there, chartActions(desired, next, there, false, this.delay), because);
      const diff = specDiff(desired, next, there);
      this.diffs.push(diff);
      this.shortDiffs.push({ ...diff, syntax: 'yaml' });
      if (there !== undefined && next.newSecret !== undefined)
        this.shortDiffs.push(changedSecret(diff.subject, `secret values of ${chart.name}`));
      this.phrases.push(chartPhrase(chart.name, there, next.spec.version));
      this.#warn(chart, there, next);
    } else if (there.state === 'failed' || there.reason !== '') {
      // A new job does not have to sit out the kubelet's back-off.
      const because = there.state === 'failed' ? `failed: ${there.reason}` : there.reason;
      this.#change(desired, next, there, chartActions(desired, next, there, true, this.delay), because);
      this.phrases.push(
        there.reason === releaseMissing
          ? `install the chart ${chart.name} again: its release is gone, and any new claim is empty`
          : `retry the chart ${chart.name}`,
      );
    } else {
      if (there.state === 'installing') this.#wait(chart, installWaits(chart, this.delay), 'Helm is running');
      else if (there.isAwaited && chart.wait)
        this.#wait(chart, runningWaits(chart, this.delay), 'its pods have not all become ready yet');
      this.#login(desired);
    }
    return undefined;
  }

  /** An existing Pod Security level is never overwritten. */
  #labelNamespace(chart: Chart): void {
    if (!needsPrivilegedNamespace(chart) || this.withSecurityLevel.has(chart.namespace)) return;
    this.actions.push(...allowPrivilegedPods(chart.namespace));
    this.reasons.push(`${chart.name}: its namespace has no Pod Security level`);
    this.phrases.push(`allow privileged pods in ${chart.namespace}`);
    this.withSecurityLevel.add(chart.namespace);
    this.isOnlyWaiting = false;
  }

  #wait({ name }: Chart, actions: readonly Action[], because: string): void {
    this.actions.push(...actions);
    this.reasons.push(`${name}: ${because}`);
    this.after = this.after.map((one) =>
      one.name === name ? { ...one, state: 'deployed', isAwaited: false } : one,
    );
  }

  #login({ chart, access }: DesiredChart): void {
    const name = accessSecretName(chart.name);
    if (access === undefined || this.secrets.get(name) === secretDigest(access)) return;
    this.actions.push(loginAction(chart.name, access));
    this.reasons.push(`${chart.name}: the repository credentials changed`);
    this.phrases.push(`update the repository credentials of ${chart.name}`);
    this.secrets.set(name, secretDigest(access));
    this.isOnlyWaiting = false;
  }

  #change(
    { chart, secretValues, access }: DesiredChart,
    { spec, newSecret }: NextSpec,
    there: HelmChart | undefined,
    actions: readonly Action[],
    because: string,
  ): void {
    this.isOnlyWaiting = false;
    this.actions.push(...actions);
    this.reasons.push(`${chart.name}: ${because}`);
    if (newSecret !== undefined && secretValues !== undefined)
      this.secrets.set(newSecret, secretDigest(secretValues));
    if (access !== undefined) this.secrets.set(accessSecretName(chart.name), secretDigest(access));
    const after: HelmChart = {
      name: chart.name,
      namespace: 'kube-system',
      targetNamespace: chart.namespace,
      chart: String(spec.chart ?? ''),
      version: spec.version === undefined ? undefined : String(spec.version),
      state: 'deployed',
      reason: '',
      owner: 'fleet',
      isAwaited: false,
      createdAt: there?.createdAt ?? '',
      hasSucceeded: true,
      spec: withDigest(spec),
    };
    this.after = [...this.after.filter(({ name }) => name !== chart.name), after];
  }

  #warn({ name, namespace }: Chart, there: HelmChart | undefined, { spec }: NextSpec): void {
    const before = there?.version;
    const after = String(spec.version ?? '');
    if (before !== undefined && versionStep(before, after) < 0)
      this.dangers.push({
        kind: 'downgrades',
        subject: dangerSubject('chart-downgrade', name, before, after),
        what: `downgrade ${name} from ${before} to ${after}`,
        cluster: true,
      });
    if (there === undefined && this.there.releases.get(`${namespace} ${name}`)?.hasSucceeded === true)
      this.dangers.push({
        kind: 'interrupts',
        subject: dangerSubject('helm-release-takeover', name, namespace),
        what: `upgrade the release ${name} in ${namespace}, which somebody has installed with Helm, to the settings of the inventory`,
        cluster: true,
      });
  }
}

function chartPhrase(name: string, there: HelmChart | undefined, version: unknown): string {
  const after = String(version ?? '');
  const chart = `the chart ${name} ${after}`.trimEnd();
  if (there === undefined) return `install ${chart}`;
  const before = there.version ?? '';
  if (before === '' || after === '' || before === after) return `update ${chart}`;
  const step = versionStep(before, after);
  return `${step === 0 ? 'update' : step < 0 ? 'downgrade' : 'upgrade'} the chart ${name} from ${before} to ${after}`;
}
