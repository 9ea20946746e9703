import { expect } from 'vitest';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import type { Action } from '../../../src/engine/action.ts';
import { scriptOf } from '../../../src/engine/actions/action-script.ts';
import type { ControlFact, Fact } from '../../../src/engine/fact.ts';
import type { Plan } from '../../../src/engine/step.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import type { Answer } from '../../../src/ssh/connection.ts';
import { type FakeFleet, type NodesWanted, startNodes } from '../../fleet/nodes.ts';
import { hostView } from './here.ts';

/** A container in which steps run with real tools, without SSH and the engine. */
export class StepNode {
  readonly #fleet: FakeFleet;

  constructor(fleet: FakeFleet) {
    this.#fleet = fleet;
  }

  static async start(kind: Pick<NodesWanted, 'family' | 'ansible'> = {}): Promise<StepNode> {
    return new StepNode(await startNodes({ servers: 1, ...kind }));
  }

  async stop(): Promise<void> {
    await this.#fleet.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  async run(script: string): Promise<Answer> {
    const node = this.#fleet.servers[0];
    if (node === undefined) throw new Error('no node');
    const { stdout, stderr, code } = await this.#fleet.exec(node, script);
    return { stdout, stderr, code };
  }

  async says(script: string): Promise<string> {
    return (await this.run(script)).stdout.trim();
  }

  async plan(name: string, written: unknown): Promise<Plan<Record<string, unknown>>> {
    const step = stepNamed(name);
    if (step === undefined) throw new Error(name);
    const args = readArguments<unknown>(step, written);
    const observed: Record<string, unknown> = {};
    for (const [question, asked] of Object.entries(step.look(args, hostView()))) {
      const { fact } = asked as unknown as { fact: Fact<unknown> | ControlFact<unknown> };
      if ('read' in fact) {
        observed[question] = await fact.read();
        continue;
      }
      const answer = await this.run(fact.sh.text);
      expect(answer.stderr, fact.key).toBe('');
      observed[question] = fact.parse(answer);
    }
    return step.plan(observed, args, hostView());
  }

  async perform(actions: readonly Action[]): Promise<readonly (Answer | undefined)[]> {
    const answers: (Answer | undefined)[] = [];
    for (const action of actions) {
      if (action.kind !== 'run' && action.kind !== 'write' && action.kind !== 'remove')
        throw new Error(action.kind);
      const answer = await this.run(scriptOf(action, {}, `e2e-${answers.length}-${Date.now()}`).text);
      expect(
        answer.code,
        `${'what' in action ? action.what : action.path}: ${answer.stderr}${answer.stdout}`,
      ).toBe(0);
      answers.push(answer);
    }
    return answers;
  }

  /** Runs a step that acts in every run. */
  async runs(name: string, written: unknown): Promise<void> {
    const plan = await this.plan(name, written);
    expect(plan.verdict, plan.because).toBe('change');
    if (plan.verdict === 'change') await this.perform(plan.actions);
  }

  /** Runs a step twice: the first run changes something, the second nothing. */
  async lands(name: string, written: unknown): Promise<Plan<Record<string, unknown>>> {
    const first = await this.plan(name, written);
    expect(first.verdict, first.because).toBe('change');
    if (first.verdict === 'change') await this.perform(first.actions);
    const second = await this.plan(name, written);
    expect(second.verdict, second.because).toBe('unchanged');
    return first;
  }
}
