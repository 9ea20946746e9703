import { scaled } from '../../core/timeout-factor.ts';
import { askControl, type Queries } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { type HostView, type Plan, refuse, refuseWith, unchanged, unchangedBut } from '../../engine/step.ts';
import { askNodes, companions } from '../host/companions.ts';
import { inputOf } from '../inventory/operation-inputs.ts';
import { finalRelease } from '../node/coming-releases.ts';
import { k3sNode } from '../node/node.ts';
import { nodeStep } from '../node/node-step.ts';
import { askRelease } from '../node/queries.ts';
import type { K3sVersion } from '../rules/version.ts';
import { allChecks } from './all-checks.ts';
import { factOf } from './check-query.ts';
import { checkedHost, excludedNodes } from './checked-host.ts';
import { diskCheck } from './disk-findings.ts';
import { overrideBlocksChange, preflightWarnings } from './error-codes.ts';
import { evidenceOf, type Finding, fixesOf } from './finding.ts';
import { queriesOf, runChecks } from './run-checks.ts';
import { serverTokenCheck } from './server-token-findings.ts';
import { overrideCheck } from './service-findings.ts';

/** By query name: a map from node name to result, or the result of the control node. */
type Observed = { readonly [query: string]: unknown; readonly release: K3sVersion };

const queries = [...queriesOf(allChecks)];

/** The time that a busy small board may take to answer. A run does not measure it. */
const slowQueryMs = scaled(8000);

/**
 * Runs in a separate play with `max_fail_percentage: 0`, so that an error on one node stops the run before any
 * change. Its queries share a round trip with the other steps.
 */
export const k3sPreflightStep = nodeStep<Observed>({
  name: 'k3s_preflight',
  k3s: { isDocumented: true },
  summary: '`fleet check` would find no error on the node. All nodes of the play are compared.',
  readsOnly: true,
  look(node, host): Queries<Observed> {
    const nodes = companions(host);
    const asked = queries.map(([name, query]) => {
      if ('onControl' in query) return [name, askControl(query.onControl(node))];
      if (!('perNode' in query)) return [name, askNodes(nodes, factOf(query, host))];
      const factFor = (other: string) => query.perNode(other, host.fleet);
      return [name, askNodes(nodes, factFor((nodes[0] ?? host).name), factFor)];
    });
    return { ...Object.fromEntries(asked), release: askRelease(node) };
  },
  plan(observed, _node, host): Plan<Observed> {
    // `k3s_install` warns about overrides. They do not stop a plan that is only made to report drift.
    const isReportedLater = ({ check, severity }: Finding): boolean =>
      check === overrideCheck.name && (severity === 'warning' || inputOf(host, 'reports_drift'));
    const all = findingsOf(observed, host).filter(
      (finding) =>
        finding.host === host.name && !isReportedLater(finding) && finding.check !== serverTokenCheck.name,
    );
    const own = all.filter(({ isMended }) => isMended !== true);
    // The steps of a restore check the space that it needs, which is less than a new node should have.
    const isWaived = (check: string): boolean =>
      check === diskCheck.name && inputOf(host, 'restore_installs');
    const errors = own.filter(({ severity, check }) => severity === 'error' && !isWaived(check));
    if (errors.length > 0 && errors.every(({ check }) => check === overrideCheck.name))
      return refuseWith(overrideBlocksChange({ findings: errors }));
    if (errors.length > 0) return refuse(evidenceOf(errors), fixesOf(errors));
    if (own.length === 0) {
      const fixable = all.map(({ check }) => check).join(', ');
      return unchanged(
        fixable === ''
          ? 'the checks found nothing'
          : `the checks found only problems that host preparation fixes: ${fixable}`,
      );
    }
    return unchangedBut('the checks found no error', preflightWarnings({ findings: own }));
  },
});

interface CachedFindings {
  readonly inputs: readonly unknown[];
  readonly findings: readonly Finding[];
}

/** Keyed by the first node of each cluster. */
const findingsCache = new WeakMap<Host, CachedFindings>();

/** The findings for the whole cluster. They are calculated once for all nodes, as long as the query results are the same. */
function findingsOf({ release: next, ...results }: Observed, host: HostView): readonly Finding[] {
  const release = finalRelease(host, next);
  const nodes = companions(host);
  const [first] = nodes;
  if (first === undefined) return [];
  const inputs = [release, nodes, ...Object.values(results)];
  const last = findingsCache.get(first);
  if (last?.inputs.every((one, index) => isSame(one, inputs[index]))) {
    // The next node probably gets these very maps, which are compared at once.
    findingsCache.set(first, { ...last, inputs });
    return last.findings;
  }
  const excluded = excludedNodes(k3sNode(host).cluster.nodes, nodes);
  const hosts = nodes.flatMap((node) => {
    const own = queries.map(([name, query]) => [
      name,
      'onControl' in query ? results[name] : (results[name] as ReadonlyMap<string, unknown>).get(node.name),
    ]);
    return (
      checkedHost(node, host.fleet, Object.fromEntries(own), { askedMs: slowQueryMs, release, excluded }) ??
      []
    );
  });
  const findings = runChecks(allChecks, hosts);
  findingsCache.set(first, { inputs, findings });
  return findings;
}

/** Maps with the same values are the same. */
function isSame(one: unknown, other: unknown): boolean {
  if (one === other) return true;
  if (!(one instanceof Map && other instanceof Map) || one.size !== other.size) return false;
  return [...one].every(([host, value]) => other.get(host) === value);
}
