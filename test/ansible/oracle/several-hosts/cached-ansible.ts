import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AnsiblePlayer } from '../../compat/playbooks/by-ansible.ts';
import type { Outcome } from '../../compat/playbooks/outcome.ts';
import type { PlaybookCase } from '../../compat/playbooks/playbook-case.ts';
import { ansibleDirectory } from '../install-ansible.ts';
import { ansibleVersions } from '../outcome.ts';

/** With one fork Ansible takes the hosts in order, so their lags would only cost time. */
const flags = ['--forks', '1', '-e', 'lag=0'];

/** The files that an outcome depends on, besides the playbook. */
const harness = [
  'ansible-runs.py',
  'ansible.cfg',
  'callback/tells.py',
  'by-ansible.ts',
  'case-folder.ts',
  'outcome.ts',
  'playbook-case.ts',
];

/** ansible-core 2.18, whose outcomes are cached on disk. It starts at the first playbook that is not in the cache. */
export class CachedAnsible {
  readonly #directory: string;
  #player: AnsiblePlayer | undefined;

  constructor() {
    const sources = harness.map((name) =>
      readFileSync(join(import.meta.dirname, '../../compat/playbooks', name), 'utf8'),
    );
    this.#directory = join(ansibleDirectory, 'outcomes', digestOf([ansibleVersions['2.18'], flags, sources]));
    mkdirSync(this.#directory, { recursive: true });
  }

  async play(one: PlaybookCase): Promise<Outcome> {
    const file = join(this.#directory, `${digestOf(one)}.json`);
    if (!existsSync(file)) {
      this.#player ??= await AnsiblePlayer.start('2.18');
      writeFileSync(`${file}.${process.pid}`, JSON.stringify(await this.#player.play(one, flags)));
      renameSync(`${file}.${process.pid}`, file);
    }
    return JSON.parse(readFileSync(file, 'utf8')) as Outcome;
  }

  stop(): void {
    this.#player?.stop();
  }
}

function digestOf(value: unknown): string {
  return createHash('sha1').update(JSON.stringify(value)).digest('hex');
}
