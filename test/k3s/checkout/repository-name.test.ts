import { expect, test } from 'vitest';
import { isSameProject, repositoryName } from '../../../src/k3s/checkout/repository-name.ts';

test.each([
  'git@git.invalid:team/infra.git',
  'git.invalid:/team/infra',
  'ssh://git@git.invalid:2222/team/infra.git/',
  'https://git.invalid/team/infra',
  'https://s3cret@git.invalid/team/infra.git',
  'https://ci:s3/c@ret@git.invalid:8443/team/infra.git',
  'https://git.invalid/team/infra.git?token=s3cret',
])('%s is named without credentials', (url) => {
  expect(repositoryName(url)).toBe('git.invalid/team/infra');
});

test.each(['ext::sshpass -p s3cret ssh host', 'https://git.invalid/infra?token=s3@cret'])(
  '%s gets no name',
  (url) => {
    expect(repositoryName(url)).toBeUndefined();
  },
);

test.each([
  ['work-alias/Team/infra', true],
  ['git.invalid/scm/team/infra', true],
  ['git.invalid/team/shop', false],
])('%s is the project git.invalid/team/infra: %s', (name, isSame) => {
  expect(isSameProject(name, 'git.invalid/team/infra')).toBe(isSame);
});
