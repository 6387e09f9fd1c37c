TEST_CASE("Seal: it ends", "[reaches tested]") {}
