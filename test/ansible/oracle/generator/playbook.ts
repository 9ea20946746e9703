import { stringify } from 'yaml';
import { Dice } from '../../inventory/random-inventory.ts';
import { commandTasks, failingTasks } from './command-tasks.ts';
import { controlMachineTasks, fileTasks, readingTasks, unprivilegedTask } from './file-tasks.ts';
import { type Mapping, Scene, type TaskMaker } from './scene.ts';
import { accountTasks, packageTasks, unitTasks } from './system-tasks.ts';

/** The playbook of a seed, as YAML. */
export function playbookOf(seed: number): string {
  // The first numbers of neighbouring seeds would be alike.
  const dice = new Dice(Math.imul(seed, 0x9e3779b1));
  for (let round = 0; round < 4; round += 1) dice.roll(2);
  return playbookText(new PlayWriter(dice).play());
}

export function playbookText(play: Mapping): string {
  return stringify([play], { version: '1.1', lineWidth: 0, aliasDuplicateObjects: false });
}

const setFact: TaskMaker = (s) => ({
  set_fact: s.dice.pick([
    { word: 'changed' },
    { word: '{{ word }}+' },
    { wanted: 'no' },
    { wanted: true },
    'wanted=false',
  ]),
});

const generalTasks: readonly TaskMaker[] = [
  ...fileTasks,
  ...fileTasks,
  ...commandTasks,
  setFact,
  setFact,
  unprivilegedTask,
  controlMachineTasks,
];

class PlayWriter {
  readonly #scene: Scene;
  readonly #theme: readonly TaskMaker[];
  /**
   * The percentage of tasks with `register` and other keywords that end a batch of queued tasks. It is 0 in many playbooks, because
   * outdated facts do their harm within a batch.
   */
  readonly #observed: number;
  readonly #ignoresErrors: boolean;
  readonly #registered: string[] = [];
  #count = 0;

  constructor(private readonly dice: Dice) {
    this.#scene = new Scene(dice);
    this.#theme = dice.pick([
      ...Array<readonly TaskMaker[]>(6).fill(generalTasks),
      accountTasks,
      accountTasks,
      unitTasks,
      packageTasks,
    ]);
    this.#observed = dice.pick([0, 0, 25, 100, 100]);
    this.#ignoresErrors = this.#observed < 100 && dice.chance(25);
  }

  play(): Mapping {
    const tasks = this.#tasks(5 + this.dice.roll(5), 0);
    const results = this.#registered.map((name) => `'${name}': ${name} | default('unset')`).join(', ');
    return {
      hosts: 'all',
      gather_facts: false,
      ...this.#scene.maybe(30, 'become', true),
      ...this.#scene.maybe(10, 'force_handlers', true),
      ...(this.#ignoresErrors ? { ignore_errors: true } : {}),
      vars: { word: 'initial', wanted: true, who: 'ann' },
      tasks:
        results === ''
          ? tasks
          : [...tasks, { name: 'results', debug: { msg: `{{ {${results}} | to_json }}` } }],
      handlers: ['first', 'second'].map((name) => ({
        name,
        ...[this.dice.pick(fileTasks)(this.#scene)].flat()[0],
      })),
    };
  }

  #tasks(count: number, depth: number): readonly Mapping[] {
    const tasks: Mapping[] = [];
    for (const end = this.#count + count; this.#count < end; ) {
      if (depth < 2 && this.dice.chance(8)) tasks.push(this.#block(depth + 1));
      else if (depth === 0 && this.dice.chance(3)) tasks.push({ meta: 'flush_handlers' });
      else tasks.push(...this.#made(this.#maker()));
    }
    return tasks;
  }

  #maker(): TaskMaker {
    if (this.dice.chance(this.#observed / 6)) return this.dice.pick(readingTasks);
    if ((this.#observed === 100 || this.#ignoresErrors) && this.dice.chance(6))
      return this.dice.pick(failingTasks);
    return this.dice.pick(this.dice.chance(70) ? this.#theme : generalTasks);
  }

  #block(depth: number): Mapping {
    const condition = this.dice.chance(15) ? { when: this.#condition() } : {};
    const fails = this.dice.chance(50);
    const block = [
      ...this.#tasks(1 + this.dice.roll(2), depth),
      ...(fails ? [...this.#made(this.dice.pick(failingTasks), false), ...this.#tasks(1, depth)] : []),
    ];
    return {
      ...condition,
      block,
      ...(fails || this.dice.chance(40) ? { rescue: this.#tasks(1, depth) } : {}),
      ...(this.dice.chance(40) ? { always: this.#tasks(1, depth) } : {}),
    };
  }

  #made(maker: TaskMaker, mayIgnoreErrors = true): readonly Mapping[] {
    const isReading = readingTasks.includes(maker);
    return [maker(this.#scene)].flat().map((task: Mapping) => {
      this.#count += 1;
      const name = `t${this.#count}`;
      const common = {
        name,
        ...this.#looped(task),
        ...(this.dice.chance(12) ? { when: this.#condition() } : {}),
        ...this.#scene.maybe(8, 'notify', 'first', 'second', ['second', 'first']),
      };
      if (!isReading && !this.dice.chance(this.#observed)) return common;
      this.#registered.push(name);
      const keywords = [
        { changed_when: false },
        { failed_when: false },
        { delegate_to: 'node' },
        { failed_when: `${name} is changed` },
      ];
      return {
        ...(this.dice.chance(10) ? this.dice.pick(keywords) : {}),
        ...common,
        register: name,
        ...(mayIgnoreErrors ? { ignore_errors: true } : {}),
      };
    });
  }

  /** Some tasks on a file become a loop over several files, which may be the same one. */
  #looped(task: Mapping): Mapping {
    const [module = '', args] = Object.entries(task)[0] ?? [];
    const key = ['path', 'dest'].find(
      (name) => typeof args === 'object' && /^\/srv\/t\/(?!units)/.test(String((args as Mapping)[name])),
    );
    if (key === undefined || 'become_user' in task || !this.dice.chance(12)) return task;
    // The other item would undo the precautions against Ansible's defects.
    if (/"(?:validate|remote_src|link|hard)"/.test(JSON.stringify(args)) && module !== 'unarchive')
      return task;
    const first = (args as Mapping)[key];
    const isForDirectory = /\/(?:d|via|shared|e|g|)$/.test(String(first));
    return {
      ...task,
      [module]: { ...(args as Mapping), [key]: '{{ item }}' },
      [this.dice.pick(['loop', 'with_items'])]: [first, isForDirectory ? first : this.#scene.existingFile()],
    };
  }

  #condition(): string {
    if (this.#registered.length === 0 || this.dice.chance(25))
      return this.dice.pick(['wanted', 'not wanted', "word == 'initial'"]);
    const name = this.dice.pick(this.#registered);
    const test = this.dice.pick([
      ' is changed',
      ' is not changed',
      ' is succeeded',
      ' is not skipped',
      '.stat.exists | default(true)',
    ]);
    return `${name} is defined and ${name}${test}`;
  }
}
