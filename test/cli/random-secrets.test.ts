import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { inventoryList } from '../../src/ansible/inventory/render.ts';
import { Console } from '../../src/cli/console.ts';
import { asFleetErrors } from '../../src/core/errors.ts';
import { quote } from '../../src/core/shell.ts';
import { validateFleet } from '../../src/k3s/inventory/validate.ts';
import { learnSecrets } from '../../src/k3s/load/learn-secrets.ts';
import { loadYaml } from '../ansible/inventory/files-in-memory.ts';
import { fc } from '../core/fast-check.ts';
import { here, planned, play } from '../engine/run-here.ts';

/** Both ends of each secret, to find a part of one too. */
const mark = /xQ7|7Qx/;

const secret = fc
  .oneof(
    fc.string({ unit: 'grapheme', maxLength: 12 }),
    fc.string({ unit: 'binary-ascii', maxLength: 300 }),
    fc.constantFrom(
      '{{',
      '{% x',
      '{{ a }}',
      '# ',
      ' #',
      '{# a #}',
      '"',
      "'",
      '`',
      '\\',
      '$&',
      '%s%d',
      '[',
      '}',
      '@/',
      ': ',
      '\n',
    ),
    fc.base64String({ maxLength: 40 }),
  )
  .map((text) => `xQ7${text.replaceAll('\0', '')}7Qx`);

/** Where a secret may stand, each with the variable that holds it. */
const places: Readonly<Record<string, (text: string) => unknown>> = {
  ansible_password: (text) => text,
  token: (text) => text,
  db_password_2: (text) => text,
  users: (text) => [{ name: 'alice', password: text }],
  registries_config_yaml: (text) =>
    stringify({ configs: { 'r.example.com': { auth: { username: 'me', password: text } } } }),
  server_config_yaml: (text) =>
    stringify({ 'tls-san': ['k3s.example.com'], token: text, 'write-kubeconfig-mode': '0600' }),
  agent_config_yaml: (text) => ({ 'node-label': ['a=b'], token: text }),
  extra_server_args: (text) => `--disable traefik --token ${quote(text)} --node-name n`,
  extra_agent_args: (text) => ['--agent-token', text, '--v=2'],
  extra_service_envs: (text) => [`K3S_TOKEN=${text}`, 'A=b'],
  extra_install_envs: (text) => ({ K3S_DATASTORE_ENDPOINT: text, B: 'c' }),
  proxy: (text) => `http://me:${encodeURIComponent(text)}@proxy:3128`,
};

describe('random secrets in random places', () => {
  test('appear in no inventory and no error, while all names do', async () => {
    const anywhere = fc.dictionary(fc.constantFrom(...Object.keys(places)), secret, { minKeys: 1 });
    await fc.assert(
      fc.asyncProperty(anywhere, async (secrets) => {
        const vars = Object.fromEntries(
          Object.entries(secrets).map(([name, text]) => [name, places[name]?.(text)]),
        );
        const text = stringify({
          k3s_cluster: {
            children: { server: { hosts: { xq7: {}, 'node-1': {} } } },
            vars: { k3s_version: 'v1.33.4+k3s1', ...vars },
          },
        });
        const console = new Console({ color: 'never', quiet: false }, process);
        const fleet = await loadYaml(text);
        learnSecrets(fleet, console.redactor);
        const list = JSON.stringify(inventoryList(fleet));
        expect(list).not.toMatch(mark);
        for (const name of [...Object.keys(vars), 'xq7', 'node-1', 'k3s_cluster'])
          expect(list).toContain(`"${name}"`);
        const { errors, warnings } = validateFleet(fleet);
        const problems = JSON.stringify(
          [...errors, ...warnings].map((one) => console.withoutSecrets(one.toFault())),
        );
        expect(problems).not.toMatch(mark);
        for (const host of fleet.hosts.values()) {
          for (const name of Object.keys(vars)) {
            try {
              expect(JSON.stringify(host.vars.get(name)), name).not.toMatch(mark);
            } catch (error) {
              expect(JSON.stringify(asFleetErrors(error)[0].toFault()), name).not.toMatch(mark);
            }
          }
        }
      }),
      { numRuns: 150 },
    );
  });

  test('appear in no plan', async () => {
    const where = await here({ old: 'user root\n' });
    // Braces would be templates, and a line end begins another line of a file.
    const texts = fc.sample(secret, 40).filter((text) => !/\{[{%#]|[\r\n]/.test(text));
    expect(texts.length).toBeGreaterThan(15);
    const vars = { users: texts.map((password, index) => ({ name: `user${index}`, password })) };
    const book = play(`
- name: Log in as {{ item.name }}
  shell: "login {{ item.name }} {{ item.password | quote }}"
  loop: "{{ users }}"
- lineinfile: {path: "{{ playbook_dir }}/old", line: "{{ item.name }} {{ item.password }}"}
  loop: "{{ users }}"
- copy: {dest: "{{ playbook_dir }}/new", content: "{{ users | to_json }}", mode: "0644"}
- copy: {dest: "{{ playbook_dir }}/newer", content: "{{ users }}", mode: "0644"}
- debug: {var: users}
`);
    const { events } = await planned(where, book, { vars });
    const said = JSON.stringify(events);
    expect(said).not.toMatch(mark);
    for (const { name } of vars.users) expect(said).toContain(`login ${name} [secret]`);
    expect(events.filter(({ kind }) => kind === 'host-failed')).toEqual([]);
  });
});
