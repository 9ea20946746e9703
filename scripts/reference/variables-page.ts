import { scopeWords } from '../../src/cli/commands/explain.ts';
import { allVariables, type VariableInfo, variableNamed } from '../../src/k3s/inventory/variables.ts';
import { valueWords } from '../../src/ui/schema-words.ts';
import { cell, code, fence, page, table } from './markdown.ts';

/** docs/reference/variables.md */
export function variablesPage(): string {
  const all = allVariables();
  const isConnection = ({ scope }: VariableInfo): boolean => scope === 'connection';
  return page('Variables', 'src/k3s/inventory/variables.ts', [
    'The inventory variables that fleet reads. Any other variable is allowed: templates use them. `fleet explain NAME` shows the same description.',
    'Values may be spelled in other ways if their meaning is unambiguous: `"6443 "`, `Limited`, `1h30m`, `25 %`, `yes` or `off` in place of true or false, names and addresses with blanks in place of commas. Templates then see the usual form. For all other values `fleet validate` says what to write.',
    '## k3s',
    variableTable(all.filter((info) => !isConnection(info))),
    '## Connection',
    variableTable(all.filter(isConnection)),
    '## Examples',
    ...all.flatMap((info) => (info.example === undefined ? [] : [fence(example(info), 'yaml')])),
  ]);
}

function variableTable(infos: readonly VariableInfo[]): string {
  return table(
    ['Variable', 'Value', 'For', 'Default', 'Meaning'],
    infos.map((info) => [
      code(info.name),
      cell(variableNamed(info.name)?.typeName ?? ''),
      scopeWords[info.scope],
      info.default === undefined ? '' : code(valueWords(info.default)),
      cell(info.description + (info.secret ? ' A secret: shown nowhere.' : '')),
    ]),
  );
}

function example(info: VariableInfo): string {
  const value = valueWords(info.example);
  if (value.includes('\n')) return `${info.name}: |\n${value.trimEnd().replace(/^/gm, '  ')}`;
  return `${info.name}: ${typeof info.example === 'string' && /[{}[\]#&*!|>'"%@]|: /.test(value) ? JSON.stringify(value) : value}`;
}
