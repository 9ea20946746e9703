/** The version that help, messages and a new inventory give as an example. It is a published release of one of the two newest minor versions in `supportedReleases`. */
export const exampleMinor = 'v1.36';
export const exampleVersion = `${exampleMinor}.4+k3s1`;
