// What the type checker cannot see without Temporal's and Node's packages.
declare module "@temporalio/*";
declare module "node:readline";
declare const __dirname: string;
declare const process: { argv: string[]; stdin: unknown; exit(status: number): never };
