import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { runCommand } from '../../fleet/docker.ts';
import { type Contexts, filledIn, holds, type Outcome } from './expressions.ts';
import { git } from './repository.ts';
import { type Job, jobsFor, readWorkflow, type Step } from './workflow.ts';

/** What happened on the code host. */
export interface Happened {
  readonly event_name: string;
  readonly event: Readonly<Record<string, unknown>>;
  /** Who did it. */
  readonly actor: string;
  /** The branch of a pull request. */
  readonly head_ref?: string;
}

export interface JobResult {
  readonly job: string;
  readonly outcome: Outcome;
  /** What its steps printed. */
  readonly log: string;
}

export interface RunnerOptions {
  /** Where it works; emptied before each job, as a hosted runner is. */
  readonly folder: string;
  /** The bare repository. */
  readonly repository: string;
  readonly apiUrl: string;
  readonly secrets: Readonly<Record<string, string>>;
  /** On GitHub only the jobs that name the environment get the secrets; Gitea has none. */
  readonly platform: 'github' | 'gitea';
  /** PATH and whatever else the machine has. */
  readonly env: NodeJS.ProcessEnv;
}

/** Runs the jobs of a workflow on this machine: each `run` as it is written, with bash, and `actions/checkout` as a clone. */
export class ActionsRunner {
  constructor(readonly options: RunnerOptions) {}

  async run(workflowText: string, happened: Happened): Promise<readonly JobResult[]> {
    const workflow = await readWorkflow(workflowText);
    const github = {
      ...happened,
      token: 'job-token',
      api_url: this.options.apiUrl,
      repository: 'acme/clusters',
    };
    const results: JobResult[] = [];
    for (const job of jobsFor(workflow, github)) results.push(await this.#job(job, workflow.env, github));
    return results;
  }

  async #job(
    job: Job,
    shared: Readonly<Record<string, unknown>>,
    github: Contexts & Happened,
  ): Promise<JobResult> {
    const { folder, platform, secrets } = this.options;
    await mkdir(folder, { recursive: true });
    const place = await mkdtemp(path.join(folder, 'job-'));
    const [work, temp, home] = ['work', 'temp', 'home'].map((name) => path.join(place, name)) as [
      string,
      string,
      string,
    ];
    for (const each of [work, temp, home]) await mkdir(each);
    const steps: Record<string, { outcome: Outcome | 'skipped' }> = {};
    const given: Record<string, string> = {};
    let outcome: Outcome = 'success';
    let log = '';
    const hasSecrets = platform === 'gitea' || job.environment !== undefined;
    const known = { github, secrets: hasSecrets ? secrets : {}, steps };
    for (const [name, value] of Object.entries({ ...shared, ...job.env }))
      given[name] = filledIn(value, known);
    for (const step of job.steps) {
      const contexts = { ...known, env: given };
      if (!holds(step.if, contexts, outcome)) {
        steps[step.id] = { outcome: 'skipped' };
        continue;
      }
      const own = Object.entries(step.env).map(([name, value]) => [name, filledIn(value, contexts)]);
      const file = path.join(temp, 'github-env');
      await writeFile(file, '');
      const env = {
        ...this.options.env,
        HOME: home,
        GITHUB_ACTOR: github.actor,
        GITHUB_API_URL: this.options.apiUrl,
        GITHUB_ENV: file,
        GITHUB_REPOSITORY: 'acme/clusters',
        RUNNER_TEMP: temp,
        ...given,
        ...Object.fromEntries(own),
      };
      const { code, said } = await this.#step(step, contexts, work, env);
      log += `## ${step.name}\n${said}`;
      steps[step.id] = { outcome: code === 0 ? 'success' : 'failure' };
      if (code !== 0) outcome = 'failure';
      for (const line of (await readFile(file, 'utf8')).split('\n')) {
        const [, name, value] = /^(\w+)=(.*)$/.exec(line) ?? [];
        if (name !== undefined) given[name] = value ?? '';
      }
    }
    await rm(place, { recursive: true, force: true });
    return { job: job.id, outcome, log };
  }

  async #step(
    { uses, run = '', with: inputs }: Step,
    contexts: Contexts & { readonly github: Happened },
    work: string,
    env: NodeJS.ProcessEnv,
  ): Promise<{ code: number; said: string }> {
    if (uses?.startsWith('actions/checkout@')) {
      const ref = filledIn(inputs.ref ?? '', contexts) || contexts.github.head_ref || 'main';
      await git(path.dirname(work), 'clone', '--quiet', '--branch', ref, this.options.repository, work);
      return { code: 0, said: '' };
    }
    if (uses !== undefined) throw new Error(`this runner has no ${uses}`);
    const script = path.join(env.RUNNER_TEMP ?? '', 'step.sh');
    await writeFile(script, run);
    const { code, stdout, stderr } = await runCommand('bash', ['-e', script], { cwd: work, env });
    return { code, said: stdout + stderr };
  }
}
