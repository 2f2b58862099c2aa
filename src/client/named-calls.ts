/** The parameters of a method are bivariant, so this type admits any object as the input, but no primitive. */
interface ObjectHandler {
  handle(input: object, state: never): unknown;
}

/** The functions of an application's named operations or queries. */
export type Handlers<State> = Readonly<
  Record<string, ObjectHandler['handle'] & ((input: never, state: State) => unknown)>
>;

/** Turns the constraint that TypeScript infers for omitted handlers into a type without names. */
export type NoHandlers<Named> = string extends keyof Named ? Record<never, never> : Named;

/** The operation or query that calls the handler named `Type`: the handler's input, with that `type`. */
export type CallOf<Named, Type = keyof Named> = Type extends keyof Named & string
  ? Named[Type] extends (input: infer Input, state: never) => unknown
    ? { readonly type: Type } & Input
    : never
  : never;

/** The return type of the handler named `Type`. */
export type ResultOf<Named, Type = keyof Named> = Type extends keyof Named
  ? Named[Type] extends (input: never, state: never) => infer Result
    ? Result
    : never
  : never;

/** Omits the refusals from a result type, because the client throws them. */
export type Accepted<Result> = Exclude<Result, { readonly refused: string }>;
