import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Platform, pipeline } from '../../../src/gitops/pipelines/pipeline.ts';
import { runCommand } from '../../fleet/docker.ts';
import { provideProgram } from '../../fleet/machine.ts';
import { ActionsRunner, type JobResult } from './actions-runner.ts';
import { CodeHost } from './code-host.ts';
import { GitlabRunner } from './gitlab-runner.ts';
import { git, Repository } from './repository.ts';

/** Programs of the runner, by name: shell scripts. */
export type Programs = Readonly<Record<string, string>>;

/** A repository on a code host, whose pipeline runs on this machine when something happens. */
export class PipelineLab implements AsyncDisposable {
  private constructor(
    readonly folder: string,
    readonly platform: Platform,
    readonly host: CodeHost,
    readonly repository: Repository,
    readonly runner: ConstructorParameters<typeof GitlabRunner>[0],
  ) {}

  /** @param options.sshKey the private key of the nodes; by default a new one */
  static async start(
    platform: Platform,
    options: {
      readonly files: Readonly<Record<string, string>>;
      readonly programs: Programs;
      readonly env?: NodeJS.ProcessEnv;
      readonly sshKey?: string;
      readonly vaultPassword?: string;
    },
  ): Promise<PipelineLab> {
    await provideProgram('jq', 'jq', 'the pipelines write comments with it');
    const folder = await mkdtemp(path.join(tmpdir(), 'fleet-ci-'));
    const host = await CodeHost.start(platform);
    const bin = path.join(folder, 'bin');
    await mkdir(bin);
    await mkdir(path.join(folder, 'runner'));
    for (const [name, script] of Object.entries(options.programs)) {
      await writeFile(path.join(bin, name), script);
      await chmod(path.join(bin, name), 0o755);
    }
    const repository = await Repository.make(folder, options.files);
    const runner = {
      folder: path.join(folder, 'runner'),
      repository: repository.bare,
      apiUrl: host.url,
      secrets: {
        FLEET_SSH_KEY: options.sshKey ?? (await newKey(path.join(folder, 'key'))),
        ...(options.vaultPassword === undefined ? {} : { FLEET_VAULT_PASSWORD: options.vaultPassword }),
      },
      env: { ...options.env, PATH: `${bin}:${process.env.PATH}`, FLEET_COMMENT_TOKEN: 'comment-token' },
    };
    return new PipelineLab(folder, platform, host, repository, runner);
  }

  /** A maintainer, or somebody else, asks for `fleet plan COMMIT` or `fleet up COMMIT`. Returns `undefined` if no job begins. */
  async ask(command: string, actor = 'maya'): Promise<JobResult | undefined> {
    if (this.platform === 'gitlab') {
      this.host.mergeRequestCommit = command.split(' ')[2] ?? '';
      return this.#gitlab('fleet', {}, { ask: command });
    }
    return this.#action('issue_comment', actor, {
      comment: { body: command },
      issue: { number: 7, pull_request: {} },
    });
  }

  /** Anybody opens a pull request: this is what it says about itself. */
  async open(branch: string): Promise<JobResult | undefined> {
    if (this.platform === 'gitlab') return this.#gitlab('validate', {});
    return this.#action('pull_request', 'mallory', { pull_request: { number: 7 } }, branch);
  }

  /** Merges the branch of the pull request. */
  async merge(branch: string, how: 'merge' | 'squash' = 'merge'): Promise<JobResult | undefined> {
    const sha = await git(this.repository.clone, 'rev-parse', branch);
    const before = await this.repository.merge(branch, how);
    this.host.mergeRequestCommit = sha;
    this.host.mergeCommit = await git(this.repository.bare, 'rev-parse', 'main');
    if (this.platform !== 'gitea') return this.pushed(before);
    const base = { ref: 'main', sha: before };
    const pull_request = { number: 7, merged: true, head: { sha }, base, merge_base: before };
    return this.#action('pull_request_target', 'maya', { pull_request });
  }

  /** On GitHub and GitLab: the default branch has moved. @param before its previous commit, as the code host reports it */
  async pushed(before: string): Promise<JobResult | undefined> {
    if (this.platform === 'gitlab') return this.#gitlab('fleet', { CI_COMMIT_BEFORE_SHA: before });
    const after = await git(this.repository.bare, 'rev-parse', 'main');
    return this.#action('push', 'maya', { ref: 'refs/heads/main', before, after });
  }

  /** What runs every night. */
  async night(): Promise<JobResult | undefined> {
    if (this.platform === 'gitlab') return this.#gitlab('drift', {});
    return this.#action('schedule', 'maya', { schedule: '17 3 * * *' });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.host[Symbol.asyncDispose]();
    await rm(this.folder, { recursive: true, force: true });
  }

  #gitlab(
    job: string,
    predefined: Record<string, string>,
    inputs?: Record<string, string>,
  ): Promise<JobResult> {
    return new GitlabRunner(this.runner).run(pipeline('gitlab'), job, predefined, inputs);
  }

  async #action(
    event_name: string,
    actor: string,
    event: object,
    head_ref = '',
  ): Promise<JobResult | undefined> {
    if (this.platform === 'gitlab') throw new Error('GitLab has no actions');
    const runner = new ActionsRunner({ ...this.runner, platform: this.platform });
    const permissions = { admin: this.host.maintainers.has(actor) };
    const repository = { default_branch: 'main', permissions };
    const results = await runner.run(pipeline(this.platform), {
      event_name,
      actor,
      head_ref,
      event: { repository, ...event },
    });
    return results[0];
  }
}

/** The text of a new private key. */
export async function newKey(file: string): Promise<string> {
  await runCommand('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file]);
  return readFile(file, 'utf8');
}
