import { expect, test } from 'vitest';
import { inventoryList } from '../../../src/ansible/inventory/render.ts';
import { Redactor } from '../../../src/core/secrets/secret.ts';
import { jsonText } from '../../../src/core/whole-number.ts';
import { loadIni, loadYaml } from './files-in-memory.ts';

test('a number is printed as it was written: 1.0 is not 1', async () => {
  const fleet = await loadYaml(`all:
  hosts:
    a:
      chart: 1.0
      ports: {web: 2.0, others: [3.0, 4, 0xfe]}
      same: "{{ chart }}"
      text: "v{{ chart }} {{ ports.web }} {{ ports.others }} {{ ports.others[0] * 2 }} {{ same }} {{ hostvars.a.chart }}"
      sum: "{{ chart + 1 }}"
      flags: ["--version={{ chart }}", "{{ ports.others[0] }}"]
`);
  const vars = fleet.hosts.get('a')?.vars;
  expect(vars?.get('text')).toBe('v1.0 2.0 [3.0, 4, 254] 6.0 1.0 1.0');
  expect(vars?.get('flags')).toEqual(['--version=1.0', 3]);
  expect([vars?.get('chart'), vars?.get('same'), vars?.get('sum')]).toEqual([1, 1, 2]);
  expect(vars?.template('{{ flags[1] }} and {{ sum }}')).toBe('3.0 and 2.0');
});

test('lists of the inventory have it too, beside secrets', async () => {
  const fleet = await loadYaml(
    'g: {hosts: {a: {chart: 1.0, app: {version: 2.0, password: x, ports: [3.0, 4]}}}}',
  );
  const list = new Redactor().maskDeep(inventoryList(fleet));
  expect(jsonText(list)).toContain('"app":{"version":2.0,"password":"[secret]","ports":[3.0,4]},"chart":1.0');
});

test('the same in INI files', async () => {
  const fleet = await loadIni('[all]\na chart=1.0 port=80\n[all:vars]\nlist=[2.0, 3]\nlarge=1e3\n');
  const vars = fleet.hosts.get('a')?.vars;
  expect(vars?.template('{{ chart }} {{ port }} {{ list }} {{ large }}')).toBe('1.0 80 [2.0, 3] 1000.0');
});
