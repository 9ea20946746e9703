import { describe, expect, test } from 'vitest';
import { pipeline } from '../../../src/gitops/pipelines/pipeline.ts';
import { jobsFor, readWorkflow } from './workflow.ts';

const pull = { base: { ref: 'main' }, head: { sha: 'a'.repeat(40) }, merged: false };
const repository = { default_branch: 'main', permissions: { admin: true } };
const comment = (body: string, more: object = {}) => ({
  event_name: 'issue_comment',
  event: { comment: { body }, issue: { number: 7, pull_request: {} }, repository, ...more },
});

describe.each(['github', 'gitea'] as const)('the workflow for %s', (platform) => {
  test.each([
    [
      'a pull request',
      { event_name: 'pull_request', event: { pull_request: pull, repository } },
      ['validate'],
    ],
    // GitHub blocks pull_request_target in public repositories.
    ['a merge', merged({}), platform === 'gitea' ? ['fleet'] : []],
    ['a push to the default branch', push('refs/heads/main'), platform === 'github' ? ['fleet'] : []],
    ['a merge into another branch', merged({ base: { ref: 'next' } }), []],
    ['a pull request that is closed unmerged', merged({ merged: false }), []],
    ['the night', { event_name: 'schedule', event: { schedule: '17 3 * * *' } }, ['fleet']],
    ['the comment `fleet plan`', comment(`fleet plan ${'a'.repeat(40)}`), ['fleet']],
    ['the comment `fleet up`', comment(`fleet up ${'a'.repeat(40)}`), ['fleet']],
    ['another comment', comment('Shall we fleet plan this?'), []],
    ['the same on an issue', comment('fleet plan 1', { issue: { number: 8 } }), []],
    ['a push to another branch', push('refs/heads/next'), []],
    ['a tag with the name of the default branch', push('refs/tags/main'), []],
  ])('%s starts the jobs %#', async (_, github, jobs) => {
    const workflow = await readWorkflow(pipeline(platform));
    expect(jobsFor(workflow, github).map(({ id }) => id)).toEqual(jobs);
  });
});

function push(ref: string): { readonly event_name: string; readonly event: object } {
  return { event_name: 'push', event: { ref, repository } };
}

function merged(more: object) {
  const closed = { ...pull, merged: true, ...more };
  return { event_name: 'pull_request_target', event: { pull_request: closed, repository } };
}
