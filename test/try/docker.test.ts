import { describe, expect, it } from 'vitest';
import { isRemoteEndpoint, whyUnusable } from '../../src/try/docker.ts';

describe('what Docker answers', () => {
  it.each([
    [undefined, 'needs docker, which was not found'],
    [
      'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?',
      'Docker is not running',
    ],
    [
      'error during connect: Get "http://%2F%2F.%2Fpipe%2FdockerDesktopLinuxEngine/v1.51/version": open //./pipe/dockerDesktopLinuxEngine: The system cannot find the file specified.',
      'Docker is not running',
    ],
    [
      'permission denied while trying to connect to the Docker daemon socket at unix:///var/run/docker.sock: dial unix /var/run/docker.sock: connect: permission denied',
      'this user may not use Docker',
    ],
    [
      'failed to connect to the docker API at unix:///var/run/docker.sock; check if the path is correct and if the daemon is running: dial unix /var/run/docker.sock: connect: no such file or directory',
      'Docker is not running',
    ],
    [
      'failed to connect to the docker API at npipe:////./pipe/dockerDesktopLinuxEngine',
      'Docker is not running',
    ],
    [
      'permission denied while trying to connect to the docker API at npipe:////./pipe/dockerDesktopLinuxEngine',
      'this user may not use Docker',
    ],
  ])('%s', (said, message) => {
    expect(whyUnusable(said)).toMatchObject({ code: 'NO_DOCKER', message: expect.stringContaining(message) });
  });

  it.each([
    'docker: Error response from daemon: failed to create task: write /proc/self/oom_score_adj: permission denied: unknown.',
    'Error response from daemon: No such container: fleet-try-server-1',
  ])('is an error of one command: %s', (said) => {
    expect(whyUnusable(said)).toBeUndefined();
  });
});

it.each([
  ['', false],
  ['unix:///var/run/docker.sock', false],
  ['npipe:////./pipe/docker_engine', false],
  ['tcp://127.0.0.1:2375', false],
  ['tcp://localhost:2375', false],
  ['tcp://10.0.0.5:2376', true],
  ['ssh://me@build.example.org', true],
])('Docker at %j runs on another machine: %s', (endpoint, elsewhere) => {
  expect(isRemoteEndpoint(endpoint)).toBe(elsewhere);
});
