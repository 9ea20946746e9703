import { hostFacts } from '../../ansible/facts/host.ts';
import { openFleet, viewOf } from '../../k3s/load/load-cluster.ts';
import { k3sNode } from '../../k3s/node/node.ts';
import { askRelease } from '../../k3s/node/questions.ts';
import { accessTo } from '../../k3s/operation/connect.ts';
import { askHosts, asRoot, type HostAnswers } from '../../k3s/operation/query-hosts.ts';
import { preflight } from '../../k3s/preflight/all-findings.ts';
import { explained, type Finding } from '../../k3s/preflight/finding.ts';
import {
  fetchedFrom,
  type PreflightAnswers,
  preflightFacts,
  preflightHost,
} from '../../k3s/preflight/host-answers.ts';
import { parseVersion } from '../../k3s/rules/version.ts';
import { type Cell, columnText } from '../../ui/column-text.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';

/** Looks for causes that would make k3s fail or hang. Changes nothing. */
export const check: RunCommand = async (invocation) => {
  const { settings, console } = invocation;
  const opened = await openFleet(invocation, { needsCluster: true });
  const limited = new Set(opened.hostsOf(undefined).map(({ name }) => name));
  const hosts = opened.cluster().nodes.filter(({ name }) => limited.has(name));
  const questions = new Map(hosts.map((host) => [host, preflightFacts(viewOf(host, opened.fleet))]));
  const access = await accessTo(opened, invocation);
  const asked = new Map([...questions].map(([host, facts]) => [host.name, Object.values(facts)]));
  const [first] = hosts;
  const [answers, sources, release] = await Promise.all([
    askHosts(access, asked, asRoot),
    first === undefined ? [] : fetchedFrom(viewOf(first, opened.fleet)).read(),
    // Without an answer of the channel, only the needs of its release stay unchecked: `outside` names addresses that are away.
    first === undefined
      ? undefined
      : askRelease(k3sNode(viewOf(first, opened.fleet)))
          .fact.read()
          .catch(() => undefined),
  ]);
  const findings = [
    ...answers.flatMap(unasked),
    ...preflight(
      [...questions].flatMap(([host, facts]) => {
        const answer = answers.find((one) => one.host === host.name);
        if (answer === undefined) return [];
        const own = Object.entries(facts).map(([question, fact]) => [question, answer.of<unknown>(fact)]);
        return (
          preflightHost(
            host,
            opened.fleet,
            Object.fromEntries(own) as PreflightAnswers,
            answer.durationMs,
            // Another release for some hosts is written out there.
            parseVersion(k3sNode(viewOf(host, opened.fleet)).settings.k3sVersion) ?? release,
          ) ?? []
        );
      }),
      sources,
    ),
  ];
  if (settings.output === 'json') console.json({ findings });
  else if (findings.length === 0) console.result(`Nothing found on ${hosts.length} hosts.`);
  else console.result(findingsText(findings, console.outPalette));
  return findings.some(({ severity }) => severity === 'error') ? exit.failed : exit.ok;
};

/** A host that cannot be reached as root becomes a finding, with the error of the connection. */
function unasked(answer: HostAnswers): readonly Finding[] {
  const error = answer.errorOf(hostFacts);
  if (error === undefined) return [];
  return [
    explained({
      severity: 'error',
      check: 'access',
      host: answer.host,
      evidence: `${error.code}: ${error.message}`,
      fix: error.fix ?? 'Log in by hand and see.',
    }),
  ];
}

function findingsText(findings: readonly Finding[], palette: Parameters<typeof columnText>[2]): string {
  const rows = findings.map((one): (string | Cell)[] => [
    one.host,
    { text: one.severity, paint: one.severity === 'error' ? 'red' : 'yellow' },
    one.check,
    `${one.evidence}. ${one.fix}`,
  ]);
  return columnText(['HOST', 'SEVERITY', 'CHECK', 'WHAT'], rows, palette);
}
