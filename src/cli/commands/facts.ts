import { stringify } from 'yaml';
import { ansibleFactsOf } from '../../ansible/facts/ansible-facts.ts';
import { hostFacts } from '../../ansible/facts/host.ts';
import { visible } from '../../core/terminal-text.ts';
import { openFleet } from '../../k3s/load/load-cluster.ts';
import { accessTo } from '../../k3s/operation/connect.ts';
import { askHosts } from '../../k3s/operation/query-hosts.ts';
import { safeJson } from '../../ui/json.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';

/** Shows the facts of each host, under Ansible's names. */
export const facts: RunCommand = async (invocation) => {
  const {
    arguments: [pattern],
    settings,
    console,
  } = invocation;
  const opened = await openFleet(invocation, { needsCluster: false });
  const answers = await askHosts(
    await accessTo(opened, invocation),
    new Map(opened.hostsOf(pattern).map((host) => [host.name, [hostFacts]])),
  );
  const failures = answers.flatMap((answer) => answer.errorOf(hostFacts) ?? []);
  const found = Object.fromEntries(
    answers.flatMap((answer) => {
      const known = answer.of(hostFacts);
      return known === undefined ? [] : [[answer.host, ansibleFactsOf(known).ansible_facts]];
    }),
  );
  const shown = console.redactor.maskDeep(found);
  if (settings.output === 'json') console.asIs(safeJson(shown, 2));
  else if (Object.keys(found).length > 0) console.asIs(visible(stringify(shown)).trimEnd());
  if (failures.length > 0) console.errors(failures);
  return failures.length === 0 ? exit.ok : exit.failed;
};
