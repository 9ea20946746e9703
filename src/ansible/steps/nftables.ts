import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { nftRules } from '../facts/firewall.ts';
import { argumentsOf, path, text } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { fileTargetQueries, planFileWrite } from './file-write.ts';
import { run } from './run-action.ts';

const args = argumentsOf(['content'], {
  content: text('The complete ruleset, as read by nft -f.'),
  path: path('The file. Default /etc/nftables.conf, which Debian loads at boot.'),
  table: text(
    'A table in the ruleset, such as inet filter. If the table is missing, the ruleset is reloaded.',
  ),
});

/** The ruleset is validated before it replaces the old file, and loaded after a change. */
export const nftablesStep = defineStep({
  name: 'nftables',
  summary: 'Writes an nftables ruleset and loads it, now and at boot.',
  args,
  examples: [
    `- nftables:\n    table: inet filter\n    content: |\n      flush ruleset\n      table inet filter {\n        chain input { type filter hook input priority 0; policy accept; }\n      }`,
  ],
  look: (args) => ({ rules: ask(nftRules), ...fileTargetQueries(args.path ?? '/etc/nftables.conf') }),
  plan(observed, { content, table, path: file = '/etc/nftables.conf' }) {
    if (observed.rules === undefined)
      return refuse('nft is not installed', 'Install it first: package: name=nftables.');
    const parts = new ChangeParts<typeof observed>();
    parts.join(
      planFileWrite(observed, {
        path: file,
        content,
        newMode: '0755',
        validate: 'nft -c -f %s',
        makeParents: true,
      }),
    );
    if (table !== undefined && !observed.rules.split('\n').includes(`table ${listedTable(table)} {`))
      parts.because.push(`table ${table} is not loaded`);
    if (parts.because.length > 0)
      parts.actions.push(run(`load ${file}`, sh`nft -f ${file}`, dangerSubject('nftables-file', file)));
    return parts.plan(unchanged(`${file} is up to date${table === undefined ? '' : ' and loaded'}`), {
      after: parts.after,
      touches: ['firewall:*'],
    });
  },
});

/** The table name as nft lists it. The default family is ip. */
function listedTable(table: string): string {
  const words = table.trim().split(/\s+/);
  return words.length === 1 ? `ip ${words[0]}` : words.join(' ');
}
