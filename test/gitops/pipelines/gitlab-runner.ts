import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { parseAllDocuments } from 'yaml';
import { runCommand } from '../../fleet/docker.ts';
import type { JobResult, RunnerOptions } from './actions-runner.ts';
import { git } from './repository.ts';

interface GitlabJob {
  extends?: string;
  variables?: Record<string, string>;
  before_script?: string[];
  script?: string[];
  after_script?: string[];
}

/** Runs a job of `.gitlab-ci.yml` on this machine as GitLab's runner does: its commands are one script of bash, `after_script` another. */
export class GitlabRunner {
  constructor(readonly options: Omit<RunnerOptions, 'platform'>) {}

  /** @param predefined variables of GitLab that belong to what happened */
  async run(
    file: string,
    name: string,
    predefined: Readonly<Record<string, string>>,
    inputs: Readonly<Record<string, string>> = {},
  ): Promise<JobResult> {
    const filled = file.replaceAll(/\$\[\[ inputs\.(\w+) \]\]/g, (_, input: string) => inputs[input] ?? '');
    const jobs = parseAllDocuments(filled)[1]?.toJS() as Record<string, GitlabJob>;
    const base = jobs[jobs[name]?.extends ?? ''];
    const job = { ...base, ...jobs[name] };
    const place = await mkdtemp(path.join(this.options.folder, 'job-'));
    const work = path.join(place, 'work');
    await git(place, 'clone', '--quiet', this.options.repository, work);
    await mkdir(path.join(place, 'home'));
    const env: NodeJS.ProcessEnv = {
      ...this.options.env,
      HOME: path.join(place, 'home'),
      CI_API_V4_URL: this.options.apiUrl,
      // Unless somebody pushes.
      CI_COMMIT_BEFORE_SHA: '0'.repeat(40),
      CI_COMMIT_SHA: await git(work, 'rev-parse', 'HEAD'),
      CI_JOB_TOKEN: 'job-token',
      CI_PROJECT_ID: '12',
      ...predefined,
    };
    // Variables of type File: the job gets a path.
    for (const [secret, text] of Object.entries(this.options.secrets)) {
      env[secret] = path.join(place, secret);
      await writeFile(path.join(place, secret), text.trimEnd());
    }
    const fillIn = (value: string): string =>
      value.replaceAll(/\$(\w+)/g, (_, each: string) => env[each] ?? '');
    for (const each of [jobs.variables, job.variables] as (Record<string, string> | undefined)[])
      for (const [variable, value] of Object.entries(each ?? {})) env[variable] = fillIn(value);
    const run = (lines: readonly string[] = []) =>
      runCommand('bash', ['-eo', 'pipefail', '-c', lines.join('\n')], { cwd: work, env });
    const main = await run([...(job.before_script ?? []), ...(job.script ?? [])]);
    const after = await run(job.after_script);
    await rm(place, { recursive: true, force: true });
    const log = [main, after].map(({ stdout, stderr }) => stdout + stderr).join('');
    return { job: name, outcome: main.code === 0 ? 'success' : 'failure', log };
  }
}
